using Graft.Consensus;

namespace Graft;

/// <summary>Compares the wall clocks of a group's voters with this node's own.</summary>
internal sealed class VoterClocks(GroupServices services, GroupSettings settings, RaftCore core)
{
    // The offset between this node's wall clock and monotonic clock when all known clocks last agreed.
    private long? _agreed;

    /// <summary>Returns the known clocks as offsets ahead of this node's clock. The local clock comes first.</summary>
    internal List<(Member? Voter, TimeSpan Offset)> List()
    {
        var clocks = new List<(Member? Voter, TimeSpan Offset)> { (null, TimeSpan.Zero) };
        foreach (Member member in core.Membership.Members)
        {
            if (member.Id != core.Id && member.IsVoter && services.Peers.LinkOf(member.Id)?.ClockOffset is { } offset)
            {
                clocks.Add((member, offset));
            }
        }

        return clocks;
    }

    /// <summary>
    /// Returns how far a clock is ahead of at least half of the clocks, if that exceeds the bound; otherwise zero.
    /// </summary>
    internal TimeSpan ExcessOf(TimeSpan clock, List<(Member? Voter, TimeSpan Offset)> clocks)
    {
        (int behind, TimeSpan excess) = CountBeyond(clocks.Select(each => clock - each.Offset));
        return behind * 2 >= clocks.Count ? excess : TimeSpan.Zero;
    }

    /// <summary>
    /// Returns how far most voters' clocks are ahead of this node's (negative if they are behind), if that exceeds the
    /// bound; otherwise zero.
    /// </summary>
    internal TimeSpan Compare(Instant now)
    {
        List<(Member? Voter, TimeSpan Offset)> clocks = List();
        (int behind, TimeSpan excess) = CountBeyond(clocks.Select(static each => -each.Offset));
        (int ahead, TimeSpan lag) = CountBeyond(clocks.Select(static each => each.Offset));
        long distance = services.Clock.WallTicks - now.Ticks;
        if (behind + ahead == 0)
        {
            _agreed = clocks.Count > 1 ? distance : _agreed;
            return TimeSpan.Zero;
        }

        // On an even split, the clocks that jumped are wrong. If we don't know which jumped, assume that the later ones
        // are wrong.
        bool? hasJumped = _agreed is { } agreed ? Math.Abs(distance - agreed) > settings.ClockBound.Ticks : null;
        return behind * 2 > clocks.Count || (behind * 2 == clocks.Count && hasJumped != false) ? -excess
            : ahead * 2 > clocks.Count || (ahead * 2 == clocks.Count && hasJumped == true) ? lag
            : TimeSpan.Zero;
    }

    // Returns the number of differences that exceed the bound, and the smallest of them.
    private (int Count, TimeSpan Least) CountBeyond(IEnumerable<TimeSpan> differences)
    {
        (int count, TimeSpan least) = (0, TimeSpan.MaxValue);
        foreach (TimeSpan difference in differences)
        {
            if (difference > settings.ClockBound)
            {
                (count, least) = (count + 1, difference < least ? difference : least);
            }
        }

        return (count, least);
    }
}
