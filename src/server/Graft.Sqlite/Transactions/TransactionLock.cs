using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>One transaction's use of the write lock, from the wait to the release.</summary>
/// <param name="writeLock">The lock.</param>
/// <param name="limit">The cluster's <c>write-lock</c> setting.</param>
/// <param name="isServed">The value of <see cref="LockRequest.IsServed"/>.</param>
/// <param name="time">The clock.</param>
#pragma warning disable CA1001 // _released has no timer or wait handle, and so needs no disposal.
internal sealed class TransactionLock(IWriteLock writeLock, TimeSpan limit, bool isServed, TimeProvider time)
#pragma warning restore CA1001
{
    private const long Busy = long.MinValue;
    private const string Holders = "other transactions to release";

    /// <summary>The time that the leader has to grant a free lock, even if the lock timeout is shorter.</summary>
    internal static readonly TimeSpan GrantTimeout = TimeSpan.FromSeconds(5);

    // The time that a client has to reconnect before its transaction gives up the lock.
    private static readonly TimeSpan ReconnectTime = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _released = new();
    private readonly Lock _gate = new();
    private ITimer? _earlyTimer;
    private LockRequest? _request;
    private CancellationToken _connection;
    private CancellationTokenRegistration _connectionWatch;
    private ITimer? _reconnectTimer;
    private bool _isAbandoned;
    private volatile bool _wasDisconnected;
    private long _idleSince = Busy;
    private long _waitedTicks;
    private volatile bool _hasStalled;

    /// <summary>Whether the transaction has asked for the lock. A deferred one does so at its first write.</summary>
    internal bool IsRequested
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether the transaction has ended, or is being rolled back. Thread-safe.</summary>
    internal bool IsReleased => _released.IsCancellationRequested;

    /// <summary>The total duration of the waits for the lock that have ended. Thread-safe.</summary>
    internal TimeSpan Waited
    {
        get => new(Volatile.Read(ref _waitedTicks));
        set => Volatile.Write(ref _waitedTicks, value.Ticks);
    }

    /// <summary>The last grant; null before it.</summary>
    internal LockRequest? Request => _request;

    /// <summary>The state. Thread-safe.</summary>
    internal WriteLockState State => Volatile.Read(ref _request)?.State ?? WriteLockState.Waiting;

    /// <summary>Whether the transaction holds the lock while others wait for it. Thread-safe.</summary>
    internal bool HasWaiters => Volatile.Read(ref _request) is { State: WriteLockState.Held, HasWaiters: true };

    /// <summary>Whether the transaction continues without the lock that it once held.</summary>
    internal bool IsLost => State > WriteLockState.Held && !_released.IsCancellationRequested;

    /// <summary>Whether the last grant was released because the client's connection had closed.</summary>
    internal bool WasDisconnected => _wasDisconnected;

    /// <inheritdoc cref="LockRequest.IsBehind"/>
    internal bool IsBehind => _request is { IsBehind: true };

    /// <summary>Whether the last grant included the executor, and no earlier write was in flight.</summary>
    internal bool RunsAlone => _request is { Executor: OverlayExecutor, IsBehind: false };

    /// <summary>The leader's current time; null before the grant, or if the leader doesn't report its time.</summary>
    internal DateTimeOffset? LeaderTime => _request?.LeaderTimeAt(writeLock.Now);

    /// <summary>An index that the transaction's results include.</summary>
    internal LogIndex Index => _request?.Index ?? default;

    /// <summary>Waits for the lock, at the start of the transaction, at its first write or after a loss.</summary>
    /// <param name="token">The token that the transaction's commit command will carry.</param>
    /// <param name="timeout">The longest wait for other transactions.</param>
    /// <param name="grantTimeout">The longest wait in total, unless <paramref name="timeout"/> is longer.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="TransactionRefusedException">The wait timed out, or the transaction was ended.</exception>
    internal async Task AcquireAsync(
        ulong token,
        TimeSpan timeout,
        TimeSpan grantTimeout,
        CancellationToken cancellationToken
    )
    {
        Volatile.Write(ref _request, null);
        (IsRequested, _hasStalled, _wasDisconnected) = (true, false, false);

        // Only the leader knows whether the lock is free, so it enforces a short timeout.
        bool isShort = timeout < grantTimeout;
        Instant busyAt = isShort ? writeLock.Now + WaitTime.Clamp(timeout) : Instant.Never;
        using var timer = new CancellationTokenSource(WaitTime.Clamp(isShort ? grantTimeout : timeout), time);
        using var any = CancellationTokenSource.CreateLinkedTokenSource(
            timer.Token,
            _released.Token,
            cancellationToken
        );
        long began = time.GetTimestamp();
        LockRequest granted;
        try
        {
            granted = await writeLock.AcquireAsync(token, limit, MeasureIdle, isServed, busyAt, any.Token)
                ?? throw CreateTimeoutError(timeout, Holders);
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw timer.IsCancellationRequested
                ? CreateTimeoutError(isShort ? grantTimeout : timeout, isShort ? "the leader to grant" : Holders)
                : new TransactionRefusedException(
                    new SqlFailure(
                        SqlFailure.OfRequest,
                        ResultCode.Abort,
                        "the transaction was canceled while it waited for the write lock"
                    )
                );
        }
        finally
        {
            Waited += time.GetElapsedTime(began);
        }

        // The transaction can expire from here on, so the wait must already be counted.
        lock (_gate)
        {
            Volatile.Write(ref _request, granted);
            ReleaseIfAbandoned_NeedsLock();
        }
    }

    /// <summary>Gives up the grant after a delay, unless <see cref="Keep"/> is called.</summary>
    internal void ReleaseUnlessKept(TimeSpan delay)
    {
        LockRequest request = _request!;
        lock (_gate)
        {
            _earlyTimer = time.CreateTimer(Expire, null, delay, Timeout.InfiniteTimeSpan);
        }

        void Expire(object? _)
        {
            lock (_gate)
            {
                if (_earlyTimer is not null)
                {
                    writeLock.Release(request);
                }
            }
        }
    }

    /// <summary>Cancels <see cref="ReleaseUnlessKept"/>. If that is too late, the lock is lost. Thread-safe.</summary>
    internal void Keep()
    {
        lock (_gate)
        {
            _earlyTimer?.Dispose();
            _earlyTimer = null;
        }
    }

    /// <inheritdoc cref="IWriteLock.WaitForEarlierWritesAsync"/>
    internal Task<bool> WaitForEarlierWritesAsync() => writeLock.WaitForEarlierWritesAsync(_request!);

    /// <inheritdoc cref="IWriteLock.CatchUpAsync"/>
    internal Task<bool> CatchUpAsync() => writeLock.CatchUpAsync(_request!);

    /// <summary>Reports the end of a stall, if any, and learns whether the leader has taken the lock.</summary>
    internal Task ConfirmAsync() =>
        Interlocked.Exchange(ref _hasStalled, false) && _request is { } request
            ? writeLock.RenewAsync(request)
            : Task.CompletedTask;

    /// <summary>Records that the client has begun to wait for a call, or is no longer waiting. Thread-safe.</summary>
    internal void SetBusy(bool isBusy)
    {
        _hasStalled |= MeasureIdle() >= LockRequest.Shorten(limit);
        Volatile.Write(ref _idleSince, isBusy ? Busy : time.GetTimestamp());
    }

    /// <summary>Restarts the idle time, because the client is reading a result. Thread-safe.</summary>
    internal void Touch()
    {
        _hasStalled |= MeasureIdle() >= LockRequest.Shorten(limit);
        if (Volatile.Read(ref _idleSince) is not Busy and var since)
        {
            Interlocked.CompareExchange(ref _idleSince, time.GetTimestamp(), since);
        }
    }

    /// <summary>Counts the transaction as idle once the client stops waiting for a call, which keeps running.</summary>
    internal CancellationTokenRegistration WatchClient(CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(_ => SetBusy(false), null);

    /// <summary>
    /// Gives up the current and any later grant shortly after a connection closes, unless the client continues on
    /// another connection. Thread-safe.
    /// </summary>
    internal void WatchConnection(CancellationToken disconnected)
    {
        lock (_gate)
        {
            // A call from a closed connection may arrive after its retry.
            bool isOutdated = disconnected.IsCancellationRequested && _connection.CanBeCanceled;
            if (disconnected != _connection && !isOutdated && !IsReleased)
            {
                StopWatching_NeedsLock();
                _connection = disconnected;
                _connectionWatch = disconnected.UnsafeRegister(
                    static (self, closed) => ((TransactionLock)self!).AwaitReconnect(closed),
                    this
                );
            }
        }
    }

    /// <summary>Releases the lock or ends the wait. Thread-safe.</summary>
    internal void Release()
    {
        _released.Cancel();
        Keep();
        lock (_gate)
        {
            StopWatching_NeedsLock();
        }

        if (Volatile.Read(ref _request) is { } request)
        {
            writeLock.Release(request);
        }
    }

    private void AwaitReconnect(CancellationToken closed)
    {
        lock (_gate)
        {
            if (_connection == closed)
            {
                _reconnectTimer = time.CreateTimer(Expire, null, ReconnectTime, Timeout.InfiniteTimeSpan);
            }
        }

        void Expire(object? _)
        {
            lock (_gate)
            {
                _isAbandoned |= _connection == closed;
                ReleaseIfAbandoned_NeedsLock();
            }
        }
    }

    private void ReleaseIfAbandoned_NeedsLock()
    {
        if (_isAbandoned && _request is { State: WriteLockState.Held } request)
        {
            _wasDisconnected = true;
            writeLock.Release(request);
        }
    }

    private void StopWatching_NeedsLock()
    {
        _connectionWatch.Unregister();
        _reconnectTimer?.Dispose();
        (_connection, _reconnectTimer, _isAbandoned) = (CancellationToken.None, null, false);
    }

    private TimeSpan MeasureIdle() =>
        Volatile.Read(ref _idleSince) is not Busy and var since ? time.GetElapsedTime(since) : TimeSpan.Zero;

    private static TransactionRefusedException CreateTimeoutError(TimeSpan timeout, string awaited)
    {
        string seconds = timeout.TotalSeconds.ToString("0.#", CultureInfo.InvariantCulture);
        string message =
            $"database is locked: timed out after {seconds} s waiting for {awaited} the write lock. "
            + "Nothing was executed; retry, or raise the timeout";
        return new(new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, message)) { IsLockTimeout = true };
    }
}
