namespace Graft.Simulation.Core;

/// <summary>Counts the events of a run and computes their digest, which is the same for every run of a seed.</summary>
internal sealed class RunRecord
{
    // The event limit per election timeout. Most runs have fewer events than this in total.
    private const int AtOnceMax = 200_000;

    private long _countedFrom;
    private int _counted;

    /// <summary>The number of inputs that cores have processed.</summary>
    internal long Events { get; set; }

    internal ulong Digest { get; private set; } = 0xCBF29CE484222325;

    /// <summary>Counts an event, and fails if too many occur in a short time.</summary>
    /// <remarks>
    /// No other check detects a core that keeps asking to be woken immediately, because the other checks all depend on
    /// time passing.
    /// </remarks>
    internal void Count(long time, long electionTimeout)
    {
        if (time - _countedFrom > electionTimeout)
        {
            (_countedFrom, _counted) = (time, 0);
        }

        _counted++;
        Violation.Unless(_counted < AtOnceMax, "nodes must not busy-loop", _counted, time);
    }

    internal void Mix(ulong value)
    {
        unchecked
        {
            Digest = (Digest ^ value) * 0x100000001B3;
            Digest ^= Digest >> 29;
        }
    }
}
