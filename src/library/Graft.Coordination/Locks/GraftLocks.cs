using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Coordination;

/// <summary>
/// This process's client for a cluster's distributed locks. Create and share a single instance, because all locks of an
/// instance share one lease.
/// </summary>
/// <remarks>
/// In a host, call <c>AddGraftLocks</c> and inject <see cref="IGraftLocks"/>. Otherwise use
/// <see cref="LockServiceCollectionExtensions.OpenLocks"/>.
/// </remarks>
public sealed partial class GraftLocks : IGraftLocks, IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly ICoordinationCaller _caller;
    private readonly TimeProvider _time;
    private readonly GraftLockOptions _options;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private LockSession? _session;
    private Task<LockSession>? _opening;
    private bool _isDisposed;

    internal GraftLocks(ICoordinationCaller caller, TimeProvider time, GraftLockOptions options, ILogger? logger)
    {
        options.Validate();
        (_caller, _time, _options, _logger) = (caller, time, options, logger ?? NullLogger.Instance);
    }

    /// <inheritdoc/>
    public async Task<GraftLock> AcquireAsync(string name, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        return (await TakeAsync(new LockKey(IsSemaphore: false, name), 1, Timeout.InfiniteTimeSpan, cancellation))!;
    }

    /// <inheritdoc/>
    public Task<GraftLock?> TryAcquireAsync(
        string name,
        TimeSpan wait = default,
        CancellationToken cancellation = default
    ) => TakeAsync(new LockKey(IsSemaphore: false, name), 1, wait, cancellation);

    /// <inheritdoc/>
    public async Task<GraftLock> AcquirePlaceAsync(string name, int places, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        return (await TakeAsync(new LockKey(IsSemaphore: true, name), places, Timeout.InfiniteTimeSpan, cancellation))!;
    }

    /// <inheritdoc/>
    public Task<GraftLock?> TryAcquirePlaceAsync(
        string name,
        int places,
        TimeSpan wait = default,
        CancellationToken cancellation = default
    ) => TakeAsync(new LockKey(IsSemaphore: true, name), places, wait, cancellation);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<LockInfo>> ListAsync(string prefix = "", CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(prefix);
        List<LockInfo> all = [];
        bool isLast = false;
        while (!isLast)
        {
            LockKey? after = all.Count == 0 ? null : new LockKey(all[^1].IsSemaphore, all[^1].Name);
            QueryResult result = await _caller.QueryAsync(
                LockQueries.ListQuery(prefix, after),
                ReadConsistency.Linearizable,
                default,
                cancellation
            );
            (List<LockInfo> locks, isLast) = LockQueries.ReadList(result.Answer.Span);
            all.AddRange(locks);
        }

        return all;
    }

    /// <summary>
    /// Releases all locks of this process, and notifies their holders through <see cref="GraftLock.Lost"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        LockSession? session;
        lock (_gate)
        {
            session = _isDisposed ? null : _session;
            _isDisposed = true;
        }

        if (session is not null)
        {
            await session.CloseAsync();
        }
    }

    private async Task<GraftLock?> TakeAsync(LockKey key, int places, TimeSpan wait, CancellationToken cancellation)
    {
        CallerContext.Leave();
        LockName.Check(key.Name, "name");
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(places);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(places, LockLimits.PlacesMax);
        bool isEndless = wait == Timeout.InfiniteTimeSpan;
        ArgumentOutOfRangeException.ThrowIfLessThan(isEndless ? TimeSpan.Zero : wait, TimeSpan.Zero, nameof(wait));
        long began = _time.GetTimestamp();
        while (true)
        {
            LockResponse response;
            LockClaim claim;
            try
            {
                claim = await ClaimAsync(key, places, cancellation);
                TimeSpan left = isEndless ? wait : wait - _time.GetElapsedTime(began);
                response = await claim.Session.TakeAsync(
                    claim,
                    isEndless || left > TimeSpan.Zero ? left : TimeSpan.Zero,
                    cancellation
                );
            }
            catch (GraftException failure) when (isEndless && LockFailures.IsTransient(failure))
            {
                await Task.Delay(RetryPause, _time, cancellation);
                continue;
            }
            catch (UnknownOutcomeException unknown)
            {
                throw new RejectedException(
                    RejectReason.TimedOut,
                    $"Timed out waiting for the cluster to respond to the request for {key}. "
                        + $"If the request was granted, it is released automatically. {unknown.Message}"
                );
            }

            switch (response.Outcome)
            {
                case LockOutcome.Held:
                    return new GraftLock(claim, response);
                case LockOutcome.Taken:
                    return null;
                case LockOutcome.OwnerGone:
                    continue;
                default:
                    throw LockFailures.Of(response.Outcome, key);
            }
        }
    }

    /// <summary>
    /// Creates a claim in the current session, or in a new one. Concurrent callers wait for the same new session.
    /// </summary>
    private async Task<LockClaim> ClaimAsync(LockKey key, int places, CancellationToken cancellation)
    {
        while (true)
        {
            Task<LockSession> opening;
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                if (_session?.Claim(key, places) is { } claim)
                {
                    return claim;
                }

                opening = _opening ??= OpenAsync();
            }

            await opening.WaitAsync(cancellation);
        }
    }

    private async Task<LockSession> OpenAsync()
    {
        // Continue outside the caller's lock.
        await Task.Yield();
        try
        {
            LockSession session = await LockSession.OpenAsync(_caller, _time, _options, OnLost);
            bool isLate;
            lock (_gate)
            {
                _session = session;
                isLate = _isDisposed;
            }

            if (isLate)
            {
                await session.CloseAsync();
            }

            return session;
        }
        finally
        {
            lock (_gate)
            {
                _opening = null;
            }
        }
    }

    private void OnLost(int count, string reason, Exception? failure) => Log.Lost(_logger, count, reason, failure);

    private static partial class Log
    {
        [LoggerMessage(
            1101,
            LogLevel.Warning,
            "This process lost all of its locks and pending lock requests ({Count} in total). {Why}"
        )]
        internal static partial void Lost(ILogger logger, int count, string why, Exception? failure);
    }
}
