using Graft.Consensus;

namespace Graft;

/// <summary>
/// A node's two clocks: the monotonic clock, which drives all timing, and the wall clock, which supplies timestamps for
/// state machines and is used for clock comparisons and certificate expiry.
/// </summary>
internal sealed class NodeClock
{
    private readonly long _origin;

    internal NodeClock(TimeProvider time)
    {
        Time = time;
        _origin = time.GetTimestamp();
    }

    internal TimeProvider Time { get; }

    /// <summary>
    /// Whether the clock advances while the machine is suspended. If not, nothing may rely on elapsed time, which rules
    /// out leases and bounded-staleness reads.
    /// </summary>
    internal bool CountsSuspend => Time is not ISuspendClock { CountsSuspend: false };

    /// <summary>The monotonic clock.</summary>
    internal Instant Now => new(Time.GetElapsedTime(_origin).Ticks);

    /// <summary>Converts a value of <see cref="TimeProvider.GetTimestamp"/> to an instant.</summary>
    internal Instant At(long timestamp) => new(Time.GetElapsedTime(_origin, timestamp).Ticks);

    /// <summary>The wall clock, in units of 100 ns since 1970-01-01.</summary>
    internal long WallTicks => Time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks;

    /// <summary>Waits, up to a time limit, for work that may never complete.</summary>
    /// <returns>Whether the work completed in time.</returns>
    internal async Task<bool> CompletesWithinAsync(Task work, TimeSpan limit)
    {
        try
        {
            await HereAsync(work).WaitAsync(limit, Time, CancellationToken.None);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    // A wait with a timeout completes on the thread that completes the awaited task. This wrapper's task completes on
    // our context instead of on that thread.
    private static async Task HereAsync(Task work) => await work;
}
