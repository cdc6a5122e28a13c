namespace Graft.Network;

/// <summary>
/// Link measurements derived from pongs: the peer's idle time, the round-trip time and the clock offset. Guarded by the
/// link's lock.
/// </summary>
internal sealed class PingTimes(TimeProvider time)
{
    private ulong _last;
    private long _sentAt;

    // The ping whose pong will set AnsweredFrom. The next such ping is chosen only after that pong arrives. Tracking
    // the latest ping would not work: if the round trip exceeds the ping interval, the latest ping is always
    // outstanding.
    private (ulong Number, long At)? _awaited;
    private long _heardAt;

    // An estimate of the peer's wall-clock time, and the timestamp of that estimate. Extrapolated with the monotonic
    // clock, because our own wall clock may have been adjusted since.
    private DateTimeOffset? _wall;
    private long _wallAt;

    /// <summary>The round-trip time of the last completed ping, or null before the first ping completes.</summary>
    internal TimeSpan? RoundTrip { get; private set; }

    /// <summary>
    /// How far the peer's wall clock is currently ahead of ours, or null if the peer has not reported its time.
    /// </summary>
    internal TimeSpan? ClockOffset => _wall + time.GetElapsedTime(_wallAt) - time.GetUtcNow();

    /// <summary>
    /// The send timestamp of a recent acknowledged ping, or null if no ping has been acknowledged. The peer has heard
    /// from this node since that time.
    /// </summary>
    internal long? AnsweredFrom { get; private set; }

    /// <summary>The time since we last heard from the peer.</summary>
    internal TimeSpan Silence => time.GetElapsedTime(_heardAt);

    /// <summary>Records a new connection, which counts as hearing from the peer.</summary>
    internal void Begin()
    {
        End();
        _heardAt = time.GetTimestamp();
        _awaited = null;
    }

    /// <summary>Records the end of the connection. The estimate of the peer's clock is kept.</summary>
    internal void End() => RoundTrip = null;

    /// <summary>Records that a ping is being sent.</summary>
    /// <returns>The ping's sequence number.</returns>
    internal ulong Next()
    {
        _sentAt = time.GetTimestamp();
        _last++;
        _awaited ??= (_last, _sentAt);
        return _last;
    }

    /// <summary>Records a pong.</summary>
    /// <param name="ping">The ping's sequence number.</param>
    /// <param name="wall">The peer's wall-clock time, if reported.</param>
    internal void OnPong(ulong ping, DateTimeOffset? wall)
    {
        _heardAt = time.GetTimestamp();
        if (ping >= _awaited?.Number)
        {
            AnsweredFrom = _awaited.Value.At;
            _awaited = null;
        }

        if (ping == _last)
        {
            TimeSpan roundTrip = time.GetElapsedTime(_sentAt);
            RoundTrip = roundTrip;
            _wall = wall + (roundTrip / 2);
            _wallAt = _heardAt;
        }
    }
}
