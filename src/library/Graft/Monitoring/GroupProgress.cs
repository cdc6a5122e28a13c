using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>A leader's view of a group, with the log positions against which the voters' progress is judged.</summary>
/// <remarks>A voter between the two positions is neither known to lag nor known to be up to date.</remarks>
/// <param name="View">The leader's view.</param>
/// <param name="Overdue">The highest known index that the voters have had enough time to receive.</param>
/// <param name="Recent">The leader's last index at some time during the last few seconds.</param>
internal sealed record GroupProgress(MembersView View, LogIndex Overdue, LogIndex Recent)
{
    /// <summary>Whether a responsive voter is between the two positions, so that a newer view would help.</summary>
    internal bool IsInconclusive =>
        View.Members.Any(member => View.IsUp(member) && !IsLagging(member.Node) && !IsUpToDate(member.Node));

    /// <summary>Classifies the nodes that are expected to vote in the group.</summary>
    /// <param name="group">The group.</param>
    /// <param name="voters">The view that determines which members are voters and up, or null for none.</param>
    internal GroupFacts ToFacts(GroupId group, MembersView? voters)
    {
        List<NodeId> expected = voters is null ? [] : ListExpected(voters);
        return new GroupFacts(group, View)
        {
            Lagging = expected.FindAll(IsLagging),
            Unverified = expected.FindAll(node => !IsLagging(node) && !IsUpToDate(node)),
        };
    }

    /// <summary>Lists the responsive voters of a view, except for witnesses that don't vote in this group.</summary>
    internal List<NodeId> ListExpected(MembersView voters) =>
        [
            .. from member in voters.Members
            where member.Member.IsVoter && voters.IsUp(member)
            where !member.Member.IsWitness || View.Find(member.Node) is { Member.IsVoter: true }
            select member.Node,
        ];

    /// <summary>Returns whether a node is known to be unable to acknowledge new writes.</summary>
    internal bool IsLagging(NodeId node) =>
        View.Find(node) switch
        {
            { Phase: CatchUpPhase.Snapshot } => true,

            // The leader has only just been elected.
            { Phase: CatchUpPhase.Unheard, IsReachable: true, Member.IsVoter: true } => false,
            _ => !View.HasCaughtUp(node, Overdue),
        };

    /// <summary>Returns whether a node is known to be a voter that keeps up with the leader.</summary>
    internal bool IsUpToDate(NodeId node) => !IsLagging(node) && View.HasCaughtUp(node, Recent);
}
