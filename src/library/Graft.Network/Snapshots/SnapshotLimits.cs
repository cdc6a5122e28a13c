namespace Graft.Network;

/// <summary>Limits the number of concurrent outgoing snapshots and their combined rate.</summary>
/// <remarks>
/// The rate limit preserves network and disk bandwidth for writes. The limit is relaxed while
/// <see cref="EndpointOptions.CountWrites"/> shows that the node has no writes.
/// </remarks>
internal sealed class SnapshotLimits(int snapshotsMax, long bytesPerSecond, TimeProvider time, Func<long>? countWrites)
{
    private const int QuietFactor = 16;

    // How long without writes before the node counts as idle. Longer than the gap between one response and a busy
    // client's next write.
    private static readonly TimeSpan QuietAfter = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly long _began = time.GetTimestamp();
    private int _sending;
    private long _writes;
    private TimeSpan _quietFrom;

    // The time at which all bytes reserved so far would have been sent at exactly the allowed rate.
    private TimeSpan _paidUntil;

    internal bool TryEnter()
    {
        lock (_gate)
        {
            bool fits = _sending < snapshotsMax;
            _sending += fits ? 1 : 0;
            return fits;
        }
    }

    internal void Leave()
    {
        lock (_gate)
        {
            _sending--;
        }
    }

    /// <summary>Reserves bandwidth for bytes that are about to be sent.</summary>
    /// <returns>The delay before sending them. Idle time earns no burst credit.</returns>
    internal TimeSpan Reserve(int bytes)
    {
        lock (_gate)
        {
            TimeSpan now = time.GetElapsedTime(_began);
            TimeSpan from = _paidUntil > now ? _paidUntil : now;
            _paidUntil = from + TimeSpan.FromSeconds((double)bytes / bytesPerSecond / (IsQuiet(now) ? QuietFactor : 1));
            return from - now;
        }
    }

    private bool IsQuiet(TimeSpan now)
    {
        if (countWrites?.Invoke() is not { } writes)
        {
            return false;
        }

        if (writes != _writes)
        {
            (_writes, _quietFrom) = (writes, now + QuietAfter);
        }

        return now >= _quietFrom;
    }
}
