using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Advice for an unresponsive member.</summary>
/// <remarks>
/// Removing a voter is the last step. Until the replacement has caught up, the cluster needs all remaining members.
/// </remarks>
internal static class LostMember
{
    /// <summary>Returns advice and a suggested command.</summary>
    /// <param name="view">The members.</param>
    /// <param name="member">The unresponsive member.</param>
    /// <param name="commandSuffix">The suffix for suggested commands.</param>
    /// <param name="isAwaited">Whether a new node has caught up, and lacks its vote only because of the member.</param>
    internal static (string Text, string Command) Advice(
        MembersView view,
        MemberView member,
        string commandSuffix,
        bool isAwaited
    )
    {
        string name = MemberText.Name(member);

        // Detect a node that lost its disk and rejoined under a new ID. The successor is the member that was heard from
        // more recently: a joining successor may not have responded yet, while the old member still appears to be up.
        MemberView? successor =
            member.Address.Length == 0
                ? null
                : view.Members.FirstOrDefault(other =>
                    other.Node != member.Node
                    && other.Address == member.Address
                    && view.IsUp(other)
                    && other.SilentFor < member.SilentFor
                );
        string remove = $"graft member remove {MemberText.Unique(view, member)}{commandSuffix}";
        if (successor is { Member.Role: MemberRole.Learner } && Votes(member) && !isAwaited)
        {
            return (
                $"{name} lost its disk and rejoined as a new node, which will take its place. Check again",
                "graft status" + commandSuffix
            );
        }

        // The new node won't remove the old member itself, for example because it is already a voter.
        if (successor is not null)
        {
            string when = isAwaited || Votes(successor) || !Votes(member) ? "" : "once the new node is a voter, ";
            return ($"{name} lost its disk and rejoined as a new node; {when}remove the old member", remove);
        }

        // The member is joining, or the leader is new.
        if (member is { Phase: CatchUpPhase.Unheard, IsReachable: true })
        {
            return ($"{name} has not responded yet. Check again", "graft status" + commandSuffix);
        }

        // Don't suggest removing a voter, because users would run the command before the replacement exists.
        return Votes(member) && !isAwaited
            ? (
                $"restart {name}. If its machine is permanently lost, replace the member",
                "graft help replace-a-machine"
            )
            : ($"restart {name}. If its machine is permanently lost, remove the member", remove);
    }

    private static bool Votes(MemberView member) => member.Member.Role == MemberRole.Voter;
}
