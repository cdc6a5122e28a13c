using System.Globalization;
using Graft.Network;

namespace Graft;

/// <summary>A node's <c>Peers</c> option, as the node reports it to the other members.</summary>
/// <param name="Expected">The number of nodes that the option stands for.</param>
/// <param name="Addresses">The explicit list. Empty if the node finds its peers through DNS.</param>
internal sealed record PeerList(int Expected, IReadOnlyList<NodeAddress> Addresses)
{
    private static readonly Fact Peers = new("peers");

    /// <summary>Returns null for a node that doesn't use the option.</summary>
    internal static PeerList? Of(NodeVitals? vitals) =>
        Peers.Text(vitals)?.Split(',') is [var count, .. var addresses]
        && int.TryParse(count, CultureInfo.InvariantCulture, out int expected)
            ? new PeerList(expected, [.. addresses.Select(Parse).OfType<NodeAddress>()])
            : null;

    internal NodeVitals Describe(NodeVitals vitals) =>
        Peers.Set(vitals, string.Create(CultureInfo.InvariantCulture, $"{Expected},{string.Join(',', Addresses)}"));

    internal bool Contains(NodeAddress? address) => address is { } known && Addresses.Contains(known);

    /// <summary>Whether the cluster has more voters than the option accounts for.</summary>
    internal bool ExpectsFewer(int voters, IEnumerable<NodeAddress?> nonVoters) =>
        Expected - nonVoters.Count(Contains) < voters;

    /// <summary>Whether the cluster has more voters than expected, and the member may be one of the surplus.</summary>
    internal bool MayOmit(MemberView member, MembersView view) =>
        !Contains(Parse(member.Address))
        && ExpectsFewer(
            view.Membership.IncomingVoters.Length,
            view.Members.Where(static each => !each.Member.IsVoter).Select(static each => Parse(each.Address))
        );

    /// <summary>Whether the list is explicit, and certainly omits the member.</summary>
    /// <remarks>An entry that isn't another member's address could be an alias of this member.</remarks>
    internal bool Omits(MemberView member, MembersView view) =>
        Addresses.Count == Expected && !Contains(Parse(member.Address)) && !ListVacant(view).Any();

    /// <summary>Returns the listed addresses that no member has.</summary>
    internal IEnumerable<NodeAddress> ListVacant(MembersView view) =>
        Addresses.Where(listed => !view.Members.Any(each => Parse(each.Address) == listed));

    private static NodeAddress? Parse(string text) =>
        NodeAddress.TryParse(text, out NodeAddress address, out _) ? address : null;
}
