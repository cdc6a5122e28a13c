using System.Numerics;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>
/// Batches the refreshes of entries with a sliding expiration, so that a read needs no write of its own. Each refresh
/// is scheduled within a quarter of the entry's remaining time.
/// </summary>
/// <remarks>
/// A refresh includes the time of the access, so batching doesn't change when the entry expires. If this process
/// crashes first, the unsent refreshes are lost, and those entries expire as if they had not been read.
/// </remarks>
internal sealed partial class SlidingExpirationBatcher : IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Use> _uses = new(StringComparer.Ordinal);
    private readonly MapStore _store;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly long _begin;
    private TimeSpan _next = Timeout.InfiniteTimeSpan;
    private Task _sending = Task.CompletedTask;
    private bool _isDisposed;

    internal SlidingExpirationBatcher(MapStore store, ILogger logger)
    {
        (_store, _logger, _begin) = (store, logger, store.Time.GetTimestamp());
        _timer = store.Time.CreateTimer(
            static uses => ((SlidingExpirationBatcher)uses!).OnTimer(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    private TimeSpan Now => _store.Time.GetElapsedTime(_begin);

    /// <summary>Records that an entry was read.</summary>
    internal void Record(in MapRecord record)
    {
        if (record.Sliding == 0)
        {
            return;
        }

        // Send within a quarter of the remaining time, which leaves a margin for latency and clock skew.
        long left = Math.Clamp(record.ExpiresAt - _store.Time.GetUtcNow().UtcTicks, 0, record.Sliding);
        TimeSpan now = Now;
        TimeSpan due = NextCommon(now, new TimeSpan(left / 4));
        lock (_gate)
        {
            due = _uses.TryGetValue(record.Key, out Use before) && before.Due < due ? before.Due : due;
            _uses[record.Key] = new Use(now, due, new TimeSpan(record.Sliding));
            WakeAt_NeedsLock(due, now);
        }
    }

    /// <summary>Sends all pending refreshes now, at shutdown.</summary>
    internal Task SendAllAsync(CancellationToken cancellation) => SendAsync(static _ => true, cancellation);

    public async ValueTask DisposeAsync()
    {
        Task sending;
        lock (_gate)
        {
            (_isDisposed, sending) = (true, _sending);
        }

        await _timer.DisposeAsync();
        await sending;
    }

    // Returns a due time within the delay that is a multiple of a power of two, so that entries with similar times
    // share a batch.
    private static TimeSpan NextCommon(TimeSpan now, TimeSpan delay)
    {
        long step = 1L << BitOperations.Log2((ulong)delay.Ticks | 1);
        return new TimeSpan(((now.Ticks / step) + 1) * step);
    }

    private void WakeAt_NeedsLock(TimeSpan due, TimeSpan now)
    {
        if (!_isDisposed && _sending.IsCompleted && (_next == Timeout.InfiniteTimeSpan || due < _next))
        {
            _next = due;
            _timer.Change(due > now ? due - now : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
    }

    private void OnTimer()
    {
        lock (_gate)
        {
            _next = Timeout.InfiniteTimeSpan;
            if (!_isDisposed && _sending.IsCompleted)
            {
                _sending = SendDueAsync();
            }
        }
    }

    private async Task SendDueAsync()
    {
        CallerContext.Leave();

        // Continue outside the caller's lock.
        await Task.Yield();
        TimeSpan begun = Now;
        bool wasSent = await SendAsync(use => use.Due <= begun, CancellationToken.None);
        TimeSpan now = Now;
        lock (_gate)
        {
            _sending = Task.CompletedTask;
            if (_uses.Count > 0)
            {
                TimeSpan due = _uses.Values.Min(static use => use.Due);
                WakeAt_NeedsLock(wasSent || due > now + RetryPause ? due : now + RetryPause, now);
            }
        }
    }

    // Returns false if the refreshes couldn't be sent. Refreshes of entries that have already expired are dropped.
    private async Task<bool> SendAsync(Func<Use, bool> isDue, CancellationToken cancellation)
    {
        KeyValuePair<string, Use>[] due;
        TimeSpan now = Now;
        lock (_gate)
        {
            due = [.. _uses.Where(row => isDue(row.Value))];
            foreach ((string key, _) in due)
            {
                _uses.Remove(key);
            }
        }

        KeyValuePair<string, Use>[] inTime = [.. due.Where(row => now - row.Value.At < row.Value.Sliding)];
        for (int sent = 0; sent < inTime.Length; sent += MapRefresh.KeysMax)
        {
            var left = new ArraySegment<KeyValuePair<string, Use>>(inTime, sent, inTime.Length - sent);
            try
            {
                await _store.RefreshAsync(
                    [.. left.Take(MapRefresh.KeysMax).Select(row => (row.Key, now - row.Value.At))],
                    cancellation
                );
            }
            catch (Exception failure) when (failure is GraftException or OperationCanceledException)
            {
                BlockedCaller.Leave();
                Log.RefreshFailed(_logger, left.Count, failure.Message);
                lock (_gate)
                {
                    foreach ((string key, Use use) in left)
                    {
                        _uses.TryAdd(key, use);
                    }
                }

                return false;
            }
        }

        return true;
    }

    /// <param name="At">The time of the last access, measured from the creation of this object.</param>
    /// <param name="Due">When the refresh must be sent.</param>
    /// <param name="Sliding">The entry's sliding expiration.</param>
    private readonly record struct Use(TimeSpan At, TimeSpan Due, TimeSpan Sliding);

    private static partial class Log
    {
        [LoggerMessage(
            1504,
            LogLevel.Warning,
            "Failed to refresh the sliding expiration of {Count} cache entries, so they may expire early. {Reason}"
        )]
        internal static partial void RefreshFailed(ILogger logger, int count, string reason);
    }
}
