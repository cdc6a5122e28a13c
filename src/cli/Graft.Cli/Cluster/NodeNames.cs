using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Display names for nodes. Uses the node's name if there is one, then the address, then the ID.</summary>
internal static class NodeNames
{
    /// <summary>Returns a node's name and address. A value that the node never reported is empty.</summary>
    internal static (string Name, string Address) Find(
        NodeId node,
        ImmutableArray<(NodeId Node, string Address)> addresses
    ) => NodeAddress.Divide(addresses.FirstOrDefault(row => row.Node == node).Address ?? "");

    /// <summary>Finds a member by ID, name or address.</summary>
    /// <exception cref="FailureException">No member matches, or more than one does.</exception>
    internal static MemberView FindMember(MembersView view, string name)
    {
        if (view.Members.FirstOrDefault(member => member.Node.ToString() == name) is { } meant)
        {
            return meant;
        }

        MemberView[] named = [.. view.Members.Where(member => member.Name == name)];
        named =
            named.Length > 0
                ? named
                :
                [
                    .. view.Members.Where(member =>
                        string.Equals(member.Address, name, StringComparison.OrdinalIgnoreCase)
                    ),
                ];
        return named.Length switch
        {
            1 => named[0],
            0 => throw new FailureException(
                new Failure(FailureCode.Refused, $"'{name}' is not a member of this cluster")
                {
                    Facts = [$"members: {string.Join(", ", InOrder(view.Members).Select(Name))}"],
                    Outcome = Outcome.NotApplied,
                    Hints = ["graft member list"],
                }
            ),
            _ => throw new FailureException(
                new Failure(FailureCode.Refused, $"{named.Length} members match '{name}'")
                {
                    Facts =
                    [
                        "specify the member by node ID",
                        .. named.Select(member =>
                            $"{member.Node} at {member.Address}, last contact: "
                            + MemberText.LastContact(member, view.Leader)
                        ),
                    ],
                    Outcome = Outcome.NotApplied,
                }
            ),
        };
    }

    internal static string Name(MemberView member) => MemberText.Name(member);

    /// <summary>
    /// Returns the member, with the name replaced by the ID if another member has the same display name.
    /// </summary>
    internal static MemberView Distinct(MembersView view, MemberView member) =>
        MemberText.Unique(view, member) is { } called && called != Name(member)
            ? member with
            {
                Name = called,
            }
            : member;

    /// <summary>Sorts members by display name, because ID order is meaningless to users.</summary>
    internal static IEnumerable<MemberView> InOrder(IEnumerable<MemberView> members) =>
        members.OrderBy(Name, StringComparer.Ordinal);

    /// <summary>Replaces the node IDs in a message from the cluster with display names.</summary>
    internal static string In(string sentence, MembersView view) =>
        view.Members.Aggregate(sentence, static (text, member) =>
            text.Replace(member.Node.ToString(), Name(member), StringComparison.Ordinal)
        );

    internal static string In(string sentence, LeaderlessView view) =>
        view.Members.Aggregate(sentence, static (text, row) =>
            text.Replace(row.Member.Id.ToString(), row.DisplayName, StringComparison.Ordinal)
        );

    /// <summary>Returns the member's name or ID, for tables that show the address in another column.</summary>
    internal static string Short(MemberView member) => member.Name.Length > 0 ? member.Name : member.Node.ToString();

    /// <summary>Returns a member's role as a single word.</summary>
    internal static string RoleOf(Member member, NodeId? leader) =>
        member.Id == leader ? "leader"
        : member.IsWitness ? "witness"
        : member.Role switch
        {
            MemberRole.Voter => "follower",
            MemberRole.Joining => "joining",
            MemberRole.Leaving => "leaving",
            _ => "learner",
        };

    /// <summary>
    /// Formats the time since the current leader last heard from a member. A previous leader may have heard from the
    /// member more recently.
    /// </summary>
    internal static string Seen(MemberView member, NodeId leader) =>
        member.Node == leader ? "now"
        : member.Phase == CatchUpPhase.Unheard ? "not yet"
        : Durations.Format(member.SilentFor);
}
