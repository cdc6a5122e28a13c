using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Advice for an unresponsive member.</summary>
/// <remarks>
/// Removing a voter is the last step: until its replacement has the data and a vote, the cluster needs all remaining
/// members.
/// </remarks>
internal static class LostMember
{
    /// <summary>Returns advice and a suggested command.</summary>
    /// <param name="view">The members.</param>
    /// <param name="member">The unresponsive member.</param>
    /// <param name="again">The suffix for suggested commands (<see cref="SeedList.CommandSuffix"/>).</param>
    internal static (string Text, string Command) Advice(MembersView view, MemberView member, string again)
    {
        string name = NodeNames.Name(member);

        // Detect a node that lost its disk and rejoined under a new ID. The successor is the one heard from most
        // recently: while it joins it may not have responded yet, and the old member still appears to be up.
        MemberView? successor =
            member.Address.Length == 0
                ? null
                : view.Members.FirstOrDefault(other =>
                    other.Node != member.Node
                    && other.Address == member.Address
                    && ClusterHealth.IsUp(view, other)
                    && other.SilentFor < member.SilentFor
                );
        string remove = $"graft member remove {NodeNames.Unique(view, member)}{again}";
        if (successor is not null)
        {
            string when = Votes(successor) || !Votes(member) ? "" : "when that votes, ";
            return ($"{name} has lost its disk, and is back as a new node; {when}remove the old member", remove);
        }

        // The member is joining, or the leader is new.
        if (member is { Phase: CatchUpPhase.Unheard, IsReachable: true })
        {
            return ($"{name} hasn't answered yet. Look again", "graft status" + again);
        }

        // Don't suggest the remove command for a voter: users would run it before the replacement exists.
        return Votes(member)
            ? ($"start {name} again. If its machine is lost, replace it", "graft help replace-a-machine")
            : ($"start {name} again. If its machine is lost, remove it", remove);
    }

    private static bool Votes(MemberView member) => member.Member.Role == MemberRole.Voter;
}
