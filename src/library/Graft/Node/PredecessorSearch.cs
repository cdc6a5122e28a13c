using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Finds the members of a group whose place a new node may be taking (docs/internals/node.md, R12). Does no I/O.
/// </summary>
/// <remarks>Silence alone never identifies a member, because a node may be added while another one is down.</remarks>
/// <param name="info">The group, as its leader describes it.</param>
/// <param name="options">The new node's options.</param>
/// <param name="own">The new node's address.</param>
/// <param name="listed">The addresses of <see cref="NodeOptions.Peers"/>.</param>
internal sealed class PredecessorSearch(GroupInfo info, NodeOptions options, NodeAddress own, NodeAddress[] listed)
{
    // Each reason completes the sentence "This node ... an existing member".
    private const string SameAddress = "has the address of";
    private const string SameName = "has the name of";
    private const string ListedInstead = "is listed instead of";
    private const string Unfinished = "continues the replacement of";

    private readonly Member[] _members = info.Membership.Members.ToArray();

    private bool IsWitness => options.JoinAs == MemberKind.Witness;

    /// <summary>Returns the members at the node's address and, unless one of them votes, a voter elsewhere.</summary>
    internal IEnumerable<(NodeId Node, string Reason)> InDefaultGroup()
    {
        Member[] here = Array.FindAll(_members, each => AddressOf(each) == own);
        foreach (Member member in here.Where(CanReplace))
        {
            yield return (member.Id, SameAddress);
        }

        if (
            options.JoinAs != MemberKind.Learner
            && !info.IsChanging
            && !Array.Exists(here, static each => each.IsVoter)
            && (FindElsewhere(static each => each.IsVoter) ?? FindElsewhere(IsJoiningWitness)) is var (voter, reason)
            && voter.IsWitness == IsWitness
        )
        {
            yield return (voter.Id, reason);
        }
    }

    /// <summary>Returns the predecessors that the default group no longer has.</summary>
    /// <remarks>
    /// If a disk was lost during an earlier replacement, a group may still have the predecessor's predecessor. Its
    /// address may have been deleted with its removal from the default group.
    /// </remarks>
    /// <param name="cluster">The default group's members, for which another group may have outdated addresses.</param>
    /// <param name="isReplacing">Whether the node has joined the default group as a replacement.</param>
    internal IEnumerable<(NodeId Node, string Reason)> InOtherGroup(Membership cluster, bool isReplacing) =>
        from member in _members
        let address = AddressOf(member)
        where !cluster.Contains(member.Id) && CanReplace(member)
        where address == own || (isReplacing && (address is null || HasOwnName(member) || IsUnlisted(member)))
        select (member.Id, address == own ? SameAddress : Unfinished);

    // A list identifies a voter only if it is the list of the members with that voter's address exchanged for the
    // node's. Any other list may consist of seeds or aliases, or be an incomplete DNS response.
    private (Member Voter, string Reason)? FindElsewhere(Predicate<Member> isCandidate)
    {
        Member[] voters = Array.FindAll(_members, isCandidate);
        return Array.FindAll(voters, HasOwnName) is [var named] ? (named, SameName)
            : Array.FindAll(voters, IsUnlisted) is [var omitted]
            && listed.Length >= options.ExpectedPeers
            && Array.TrueForAll(listed, at => at == own || Array.Exists(_members, each => AddressOf(each) == at))
                ? (omitted, ListedInstead)
            : null;
    }

    // A witness removes its predecessor before it can vote. If it is lost in between, it is the only link to the voter
    // that the other groups still have.
    private static bool IsJoiningWitness(Member member) => member is { IsWitness: true, Role: MemberRole.Joining };

    private bool CanReplace(Member member) => member.IsWitness || !IsWitness;

    private bool HasOwnName(Member member) =>
        options.Name is { Length: > 0 } name && NodeAddress.Divide(RowOf(member)).Name == name;

    private bool IsUnlisted(Member member) =>
        listed.Contains(own) && !Array.Exists(listed, at => at == AddressOf(member));

    private NodeAddress? AddressOf(Member member) =>
        NodeAddress.TryParse(RowOf(member), out NodeAddress address, out _) ? address : null;

    private string RowOf(Member member) => info.Addresses.FirstOrDefault(row => row.Node == member.Id).Address ?? "";
}
