namespace Graft.Simulation.Core;

/// <summary>Tracks how long machines have been able to reach each other, and when they last had a leader.</summary>
internal sealed class MajorityTimes
{
    private readonly long[] _openSince = new long[World.SlotsMax * World.SlotsMax];

    /// <summary>The last time that a leader was seen with a committed entry of its own term.</summary>
    internal long LedAt { get; set; }

    /// <summary>When the simulator last checked, while there was a leader, for a healthy majority.</summary>
    internal long CheckedAt { get; set; }

    /// <summary>
    /// Returns the time since which the link between two slots has been open, or <see cref="long.MaxValue"/> if it is
    /// closed.
    /// </summary>
    internal long OpenSince(int from, int to) => _openSince[(from * World.SlotsMax) + to];

    /// <summary>Records whether a link is currently open.</summary>
    internal void Record(int from, int to, bool isOpen, long time)
    {
        ref long since = ref _openSince[(from * World.SlotsMax) + to];
        since =
            !isOpen ? long.MaxValue
            : since == long.MaxValue ? time
            : since;
    }
}
