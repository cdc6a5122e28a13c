namespace Graft.Network;

/// <summary>
/// Link measurements derived from pongs: the peer's idle time, the round-trip time and the clock offset. Guarded by the
/// link's lock.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="interval">The interval of the periodic pings.</param>
internal sealed class PingTimes(TimeProvider time, TimeSpan interval)
{
    // Later pings aren't recorded, but their pongs still acknowledge the recorded ones.
    private const int AwaitedMax = 64;

    private readonly Queue<(ulong Number, long At)> _awaited = new();
    private ulong _last;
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
    /// The send timestamp of the last acknowledged ping, or null if no ping has been acknowledged. The peer has heard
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
        _awaited.Clear();
    }

    /// <summary>Records the end of the connection. The estimate of the peer's clock is kept.</summary>
    internal void End() => RoundTrip = null;

    /// <summary>Records that a ping is being sent.</summary>
    /// <returns>The ping's sequence number.</returns>
    internal ulong Next()
    {
        _last++;
        if (_awaited.Count < AwaitedMax)
        {
            _awaited.Enqueue((_last, time.GetTimestamp()));
        }

        return _last;
    }

    /// <summary>Records a pong.</summary>
    /// <param name="ping">The ping's sequence number.</param>
    /// <param name="wall">The peer's wall-clock time, if reported.</param>
    internal void OnPong(ulong ping, DateTimeOffset? wall)
    {
        _heardAt = time.GetTimestamp();
        while (_awaited.TryPeek(out (ulong Number, long At) sent) && sent.Number <= ping)
        {
            AnsweredFrom = _awaited.Dequeue().At;

            // A longer round trip may have waited in one direction only, which would distort the clock offset.
            TimeSpan roundTrip = time.GetElapsedTime(sent.At);
            if (sent.Number == ping && roundTrip <= interval)
            {
                RoundTrip = roundTrip;
                _wall = wall + (roundTrip / 2);
                _wallAt = _heardAt;
            }
        }
    }
}
