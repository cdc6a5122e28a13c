using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>Tracks how long machines have been able to reach each other, and when they last had a leader.</summary>
internal sealed class MajorityTimes
{
    private readonly long[] _openSince = new long[World.SlotsMax * World.SlotsMax];
    private readonly List<(long From, long To)> _catchUps = [];
    private (Term Term, LogIndex Stored)? _highest;
    private long? _advancedAt;

    /// <summary>The last time that a leader was seen with a committed entry of its own term.</summary>
    internal long LedAt { get; set; }

    /// <summary>When the simulator last checked, while there was a leader, for a healthy majority.</summary>
    internal long CheckedAt { get; set; }

    /// <summary>
    /// Returns the time since which the link between two slots has been open, or <see cref="long.MaxValue"/> if it is
    /// closed.
    /// </summary>
    internal long OpenSince(int from, int to) => _openSince[(from * World.SlotsMax) + to];

    /// <summary>
    /// Records how much of a new leader's backlog a quorum has stored. The time between two advances of that index
    /// under the same leader counts as catch-up, up to <paramref name="pauseMax"/>.
    /// </summary>
    /// <remarks>
    /// Each lost message pauses replication until the leader resends it, so the sum of the pauses grows with the
    /// backlog and has no bound. A pause that hasn't ended, and the rest of a longer one, count as time without a
    /// leader.
    /// </remarks>
    internal void RecordBacklog((Term Term, LogIndex Stored)? backlog, long time, long pauseMax)
    {
        if (backlog is not { } after)
        {
            _advancedAt = null;
            return;
        }

        // Entries that are stored again after a truncation are no progress.
        bool isSameTerm = _highest?.Term == after.Term;
        if (!isSameTerm || after.Stored > _highest!.Value.Stored)
        {
            _catchUps.AddRange(isSameTerm && _advancedAt is { } from ? [(Math.Max(from, time - pauseMax), time)] : []);
            (_highest, _advancedAt) = (after, time);
        }
    }

    /// <summary>Moves the start of a period that ends now back by the catch-up time within that period.</summary>
    internal long ExcludeCatchUp(long since)
    {
        for (int i = _catchUps.Count - 1; i >= 0 && _catchUps[i].To > since; i--)
        {
            since -= _catchUps[i].To - _catchUps[i].From;
        }

        return since;
    }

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
