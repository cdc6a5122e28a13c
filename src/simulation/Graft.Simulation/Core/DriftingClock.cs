using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A node's monotonic clock, with its own origin and a slight drift.</summary>
/// <param name="Origin">The clock's reading at the start of the simulation.</param>
/// <param name="DriftPerMillion">
/// How much faster than simulated time the clock runs, in parts per million. Negative if slower.
/// </param>
internal readonly record struct DriftingClock(long Origin, int DriftPerMillion)
{
    private const long Million = 1_000_000;

    internal Instant Read(long time) => new(Origin + time + (time * DriftPerMillion / Million));

    /// <summary>
    /// Returns the earliest simulated time at which this clock reads at least <paramref name="instant"/>.
    /// </summary>
    internal long TimeOf(Instant instant)
    {
        if (instant == Instant.Never)
        {
            return long.MaxValue;
        }

        long elapsed = instant.Ticks - Origin;
        if (elapsed <= 0)
        {
            return 0;
        }

        long time = (long)((Int128)elapsed * Million / (Million + DriftPerMillion));
        while (Read(time) < instant)
        {
            time++;
        }

        while (time > 0 && Read(time - 1) >= instant)
        {
            time--;
        }

        return time;
    }
}
