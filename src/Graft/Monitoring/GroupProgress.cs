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
    internal GroupFacts ToFacts(GroupId group, Member[] voters) =>
        new(group, View)
        {
            Lagging = [.. from voter in voters where IsLagging(voter.Id) select voter.Id],
            Unverified = [.. from voter in voters where !IsLagging(voter.Id) && !IsUpToDate(voter.Id) select voter.Id],
        };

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
