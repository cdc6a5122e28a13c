using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Counts the voters on which each group's writes can rely.</summary>
/// <param name="facts">The cluster.</param>
/// <param name="conditions">The members' conditions.</param>
internal sealed class WriteCapacity(ClusterFacts facts, List<Condition> conditions)
{
    private readonly List<Condition> _disabling = conditions.FindAll(static each => each.DisablesMember);
    private readonly List<Condition> _unreliable = conditions.FindAll(static each => each.IsMemberUnreliable);

    /// <summary>How many more voters the weakest group can lose, if no unknown fact hides a problem.</summary>
    internal int CountTolerance()
    {
        int least = int.MaxValue;
        foreach (GroupFacts group in facts.Groups)
        {
            if (group.View is { } view)
            {
                least = Math.Min(least, CountSpares(view, member => IsReliable(member) && IsFit(group, member)));
                least = Math.Min(least, view.Members.Count(member => IsReliable(member) && CanLead(group, member)) - 1);
            }
            else if (group != facts.Pages)
            {
                return 0;
            }
        }

        foreach (NodeVitals vitals in facts.Vitals)
        {
            least = vitals.MissingCopies > 0 ? (int)Math.Min(least, (vitals.FullCopies ?? 1) - 1) : least;
        }

        return Math.Max(0, least);
    }

    /// <summary>Returns whether a quorum stores new entries, and one of its members can be the leader.</summary>
    /// <param name="group">The group.</param>
    /// <param name="without">A member that is assumed to be stopped.</param>
    internal bool CanCommit(GroupFacts group, MemberFacts? without = null)
    {
        return group.View is { } view
            && CountSpares(view, member => Remains(member) && Acknowledges(group, member)) >= 0
            && view.Members.Any(member => Remains(member) && CanLead(group, member));

        bool Remains(MemberView member) => without is null || (member.Node != without.Id && IsReliable(member));
    }

    /// <summary>Returns whether the group's current leader is known to be able to complete writes.</summary>
    internal bool HasFitLeader(GroupFacts group) =>
        group.View is { } view
        && !IsDisabled(view.Leader)
        && facts.Find(view.Leader) is not { Vitals: null, IsOutOfReach: false };

    /// <summary>Returns a condition of this kind that disables a member, or null.</summary>
    internal Condition? FindDisabling(ConditionKind kind) => _disabling.Find(condition => condition.Kind == kind);

    /// <summary>Returns whether a quorum depends on a voter that hasn't caught up.</summary>
    internal bool WaitsForLaggingVoter(GroupFacts group) =>
        group is { View: { } view, Lagging.Count: > 0 } && CountSpares(view, member => IsCurrent(group, member)) < 0;

    // During a membership change, a write needs a majority of both the new and the old voters.
    private static int CountSpares(MembersView view, Func<MemberView, bool> counts)
    {
        (MajorityQuorum incoming, MajorityQuorum outgoing) = view.Membership.Quorum;
        int spares = view.Members.Count(each => each.Member.Role == MemberRole.Voter && counts(each)) - incoming.Size;
        return outgoing.Voters == 0
            ? spares
            : Math.Min(spares, view.Members.Count(each => each.Member.VotesInOutgoing && counts(each)) - outgoing.Size);
    }

    private bool CanLead(GroupFacts group, MemberView member) =>
        member.Member is { IsVoter: true, IsWitness: false } && IsFit(group, member);

    private bool IsFit(GroupFacts group, MemberView member) => IsCurrent(group, member) && !IsDisabled(member.Node);

    private bool IsReliable(MemberView member) => !_unreliable.Exists(condition => condition.Node == member.Node);

    private bool IsDisabled(NodeId node) => _disabling.Exists(condition => condition.Node == node);

    private bool Acknowledges(GroupFacts group, MemberView member) =>
        IsCurrent(group, member)
        && !_disabling.Exists(condition => condition.Node == member.Node && !condition.MemberStillAcknowledges);

    // The page group's view may predate a voter's first response, so Lagging covers the voters that are silent there.
    private bool IsCurrent(GroupFacts group, MemberView member) =>
        !group.IsLagging(member.Node)
        && (
            group == facts.Default || group == facts.Pages
                ? facts.Find(member.Node) is { IsUp: true }
                : group.View!.IsUp(member)
        );
}
