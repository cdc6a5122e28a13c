using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Computes the changes that make a group repeat edits of the default group. Does no I/O.</summary>
internal static class MembershipSteps
{
    /// <summary>How long a member must be silent before it no longer counts as restarting.</summary>
    internal static readonly TimeSpan LostAfter = TimeSpan.FromMinutes(1);

    /// <summary>Whether a group lacks an edit. Only an addition concerns a group that the node isn't in.</summary>
    internal static bool IsNeeded(PendingEdit edit, Membership group) =>
        edit.IsAddition
            ? !group.Contains(edit.Node)
            : group.Contains(edit.Node) && (edit.Verb is null || !edit.HoldsIn(group));

    /// <summary>Whether a group lacks any part of a request.</summary>
    internal static bool IsNeeded(MembersRequest request, Membership group) =>
        PendingEdit.ListOf(request).Any(edit => IsNeeded(edit, group));

    /// <summary>Returns the part of a request that a group lacks, for any configuration index.</summary>
    internal static MembersRequest Narrow(MembersRequest request, Membership group)
    {
        PendingEdit[] needed = Array.FindAll(PendingEdit.ListOf(request), edit => IsNeeded(edit, group));
        return request with
        {
            Change = ChangeOf(needed),
            Addresses = [.. request.Addresses.Where(row => needed.Any(edit => edit.Node == row.Node))],
            Expected = null,
            AllGroups = false,
        };
    }

    /// <summary>Returns the edits that would give a group's members their roles in the default group.</summary>
    /// <param name="target">The default group's members.</param>
    /// <param name="group">The group's members.</param>
    /// <param name="leader">Keeps its vote, because its host must hand over first.</param>
    internal static PendingEdit[] ListDifferences(Membership target, Membership group, NodeId? leader) =>
        [
            .. from member in @group.Members.ToArray()
            let verb = (target.Find(member.Id)?.Role, member.Role) switch
            {
                (null, _) when member.Id != leader => MembershipVerb.Remove,
                (MemberRole.Learner, MemberRole.Voter) when member.Id != leader => MembershipVerb.Demote,
                (MemberRole.Voter, MemberRole.Learner) => MembershipVerb.Promote,
                _ => (MembershipVerb?)null,
            }
            where verb is not null
            select new PendingEdit(member.Id, verb),
        ];

    /// <summary>Divides edits into steps, in the order in which to try them.</summary>
    /// <remarks>
    /// Votes are dropped last, because that may need the new votes, and together, because a group with two lost voters
    /// may be unable to drop only one. The other edits are separate, so that a slow learner delays no other.
    /// </remarks>
    internal static IEnumerable<PendingEdit[]> Order(IReadOnlyCollection<PendingEdit> edits) =>
        edits
            .Where(static edit => !edit.DropsVote)
            .Select(static edit => new[] { edit })
            .Append([.. edits.Where(static edit => edit.DropsVote)])
            .Where(static step => step.Length > 0);

    /// <summary>Returns the request for a step, which only the given configuration of the group accepts.</summary>
    internal static MembersRequest RequestOf(PendingEdit[] step, MembersView group, MembersView target) =>
        new(ChangeOf(step), group.Index)
        {
            StopRemoved = step.All(static edit => edit.Stops || edit.Verb != MembershipVerb.Remove),
            Force = step.Any(static edit => edit.IsForced),
            Addresses =
                step is [{ IsAddition: true } or { Verb: null }]
                && NodeAddress.TryParse(target.Find(step[0].Node)?.Address, out NodeAddress address, out _)
                    ? [(step[0].Node, address)]
                    : [],
        };

    /// <summary>Returns the verb that adds a node in the role that it has in another group.</summary>
    internal static MembershipVerb AdditionOf(Member member) =>
        member.IsWitness ? MembershipVerb.AddWitness
        : member.Role == MemberRole.Learner ? MembershipVerb.AddLearner
        : MembershipVerb.Add;

    private static MembershipChange ChangeOf(PendingEdit[] edits) =>
        edits.Aggregate(MembershipChange.None, static (change, edit) =>
            edit.Verb is { } verb ? MembersRequest.With(change, verb, edit.Node) : change
        );
}
