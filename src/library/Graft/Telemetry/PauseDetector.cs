namespace Graft;

/// <summary>Detects long pauses of the process from the delay of the node's timer. Thread-safe.</summary>
/// <remarks>
/// The timer already drives heartbeats and pings, so detection adds no wake-ups to an idle node. The delay is a lower
/// bound, because a pause can begin before the timer is due.
/// </remarks>
/// <param name="measureCollections">Returns the total pause time of all garbage collections so far.</param>
/// <param name="paused">Receives a pause's length, and how much of it garbage collection accounts for.</param>
internal sealed class PauseDetector(Func<TimeSpan> measureCollections, Action<TimeSpan, TimeSpan> paused)
{
    // With the default election timeout and the pings of quiesced groups, a pause of little more causes elections.
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(200);

    private long _collectionTicks = measureCollections().Ticks;

    /// <summary>Called whenever the timer fires, with the time since it was due.</summary>
    internal void OnTimer(TimeSpan delay)
    {
        long total = measureCollections().Ticks;
        long recent = total - Interlocked.Exchange(ref _collectionTicks, total);
        if (delay >= PauseMin)
        {
            paused(delay, TimeSpan.FromTicks(Math.Clamp(recent, 0, delay.Ticks)));
        }
    }
}
