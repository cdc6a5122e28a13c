using Graft.Consensus;

namespace Graft;

/// <summary>A leader's knowledge of the other voters' disk space (docs/internals/disk-space.md).</summary>
/// <remarks>
/// A report works as a credit, from which the leader subtracts every write. Only writes cause requests for new reports,
/// so an idle group stays quiesced.
/// </remarks>
internal sealed class QuorumSpace(GroupId group, RaftCore core, IPeers peers, GroupInbox inbox)
{
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(5);

    // How long a report of a shortage is trusted to reject writes, and how long a voter counts as unreachable.
    private static readonly TimeSpan ShortageLifetime = TimeSpan.FromMilliseconds(500);

    private Voter[] _voters = [];
    private Membership? _membership;
    private Term _term;
    private long _spentBytes;

    /// <summary>Subtracts an admitted write from every voter's credit.</summary>
    internal void Spend(long bytes) => _spentBytes += bytes;

    /// <summary>Returns whether no other voter is known to have space for a state of this size.</summary>
    internal bool AreAllBelow(long stateBytes) =>
        core.Term == _term
        && _voters.Length > 0
        && Array.TrueForAll(_voters, voter => voter.Report?.StateBytesMax < stateBytes);

    /// <summary>Checks whether a quorum that includes this leader has space for a write.</summary>
    /// <param name="need">The write's need.</param>
    /// <param name="isLarge">Whether the write must wait for the voters that have no recent report.</param>
    /// <param name="unappliedBytes">The space of earlier writes, which the voters may not have received.</param>
    /// <param name="now">The current time.</param>
    /// <returns>Null if there is such a quorum. Otherwise, a voter that lacks space or has yet to report.</returns>
    internal (NodeId Node, SpaceReport Report)? FindShortage(
        in SpaceNeed need,
        bool isLarge,
        long unappliedBytes,
        Instant now
    )
    {
        FollowMembership();
        (NodeId Node, SpaceReport Report)? shortage = null;
        foreach (Voter voter in _voters)
        {
            long spent = _spentBytes - voter.SpentBefore;
            bool isStale = now >= voter.ReportedAt + (voter.Report is null ? ShortageLifetime : ReportLifetime);
            SpaceReport left = voter.Report ?? SpaceReport.Unlimited;
            left = left with { AvailableBytes = left.AvailableBytes - spent };
            bool lacks = !left.Fits(need) || (isLarge && isStale);
            voter.HasSpace = !lacks && (voter.Report is not null || voter.ReportedAt == Instant.DistantPast);
            if (!voter.IsAsked && now >= voter.AskAt && (lacks || isStale || spent > left.AvailableBytes / 4))
            {
                Ask(voter, need, unappliedBytes, now);
            }

            if (lacks && shortage is not { Report.ExpectsSpace: true })
            {
                // Only a voter that was asked for more than it has starts to reclaim space.
                bool isFinal = voter.HasRefused && now < voter.ReportedAt + ShortageLifetime;
                shortage = (voter.Id, left with { ExpectsSpace = left.ExpectsSpace || !isFinal });
            }
        }

        return shortage is null || HasQuorum() ? null : shortage;
    }

    /// <summary>Returns a voter's size limit if no quorum has space for a state of this size; otherwise null.</summary>
    internal long? FindExceededLimit(long stateBytes)
    {
        FollowMembership();
        long? limit = null;
        foreach (Voter voter in _voters)
        {
            voter.HasSpace = voter.Report?.StateBytesMax >= stateBytes || voter.ReportedAt == Instant.DistantPast;
            if (!voter.HasSpace && voter.Report is { } report)
            {
                limit = Math.Max(limit ?? 0, report.StateBytesMax);
            }
        }

        return limit is null || HasQuorum() ? null : limit;
    }

    private bool HasQuorum() => IsMajority(_membership!.IncomingVoters) && IsMajority(_membership.OutgoingVoters);

    private bool IsMajority(ReadOnlySpan<NodeId> ids)
    {
        int count = ids.Contains(core.Id) ? 1 : 0;
        foreach (Voter voter in _voters)
        {
            count += voter.HasSpace && ids.Contains(voter.Id) ? 1 : 0;
        }

        return ids.IsEmpty || 2 * count > ids.Length;
    }

    private void FollowMembership()
    {
        if (!ReferenceEquals(_membership, core.Membership) || _term != core.Term)
        {
            (_membership, _term) = (core.Membership, core.Term);
            _voters =
            [
                .. _membership
                    .Members.ToArray()
                    .Where(member => member.IsVoter && member.Id != core.Id)
                    .Select(static member => new Voter(member.Id)),
            ];
        }
    }

    private void Ask(Voter voter, SpaceNeed need, long unappliedBytes, Instant now)
    {
        long spentBefore = _spentBytes - unappliedBytes;
        (voter.IsAsked, voter.AskAt) = (true, now + SpaceReclaimer.Interval);
        peers.QuerySpace(group, voter.Id, need, report => inbox.Post(later =>
            {
                (voter.IsAsked, voter.Report, voter.SpentBefore) = (false, report, spentBefore);
                voter.HasRefused = report?.Fits(need) == false;
                voter.ReportedAt = later;
            }));
    }

    private sealed class Voter(NodeId id)
    {
        internal NodeId Id => id;

        /// <summary>Null if the voter was never asked, or was unreachable.</summary>
        internal SpaceReport? Report { get; set; }

        internal Instant ReportedAt { get; set; } = Instant.DistantPast;

        internal Instant AskAt { get; set; } = Instant.DistantPast;

        /// <summary>The leader's total of admitted bytes that the report already includes.</summary>
        internal long SpentBefore { get; set; }

        internal bool IsAsked { get; set; }

        internal bool HasRefused { get; set; }

        internal bool HasSpace { get; set; }
    }
}
