using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>An edit of one member of the default group that the other groups have yet to repeat.</summary>
/// <remarks>
/// An edit is stored as a row of the default group's <see cref="AddressBook"/>: <c>pending/verb/node/flags</c>, under
/// <see cref="Key"/>. Every release replicates such a row and ignores it, because it isn't an address. A new kind of
/// entry would need every member's confirmation, which the lost node that is being removed can't give.
/// </remarks>
/// <param name="Node">The member.</param>
/// <param name="Verb">The edit, or null for a change of address.</param>
/// <param name="Stops">See <see cref="MembersRequest.StopRemoved"/>.</param>
/// <param name="IsForced">See <see cref="MembersRequest.Force"/>.</param>
internal readonly record struct PendingEdit(
    NodeId Node,
    MembershipVerb? Verb,
    bool Stops = false,
    bool IsForced = false
)
{
    private const string Prefix = "pending";
    private const ulong KeyStride = 0x9E37_79B9_7F4A_7C15;

    // The names and their order are stored.
    private static readonly (MembershipVerb? Verb, string Name)[] Verbs =
    [
        (null, "move"),
        (MembershipVerb.Add, "add"),
        (MembershipVerb.AddLearner, "add-learner"),
        (MembershipVerb.AddWitness, "add-witness"),
        (MembershipVerb.Promote, "promote"),
        (MembershipVerb.Demote, "demote"),
        (MembershipVerb.Remove, "remove"),
    ];

    /// <summary>The row's key. It is as unlikely to equal a node's random ID as two such IDs are to be equal.</summary>
    internal NodeId Key => new(unchecked(Node.Value + (KeyStride * (ulong)(PositionOf(Verb) + 1))));

    internal string Row =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Prefix}/{Verbs[PositionOf(Verb)].Name}/{Node.Value}/{(Stops ? "s" : "")}{(IsForced ? "f" : "")}"
        );

    internal bool IsAddition => Verb is MembershipVerb.Add or MembershipVerb.AddLearner or MembershipVerb.AddWitness;

    internal bool DropsVote => Verb is MembershipVerb.Demote or MembershipVerb.Remove;

    internal static PendingEdit[] ListOf(MembersRequest request)
    {
        PendingEdit[] edits =
        [
            .. request.Change.Edits.Select(edit => new PendingEdit(
                edit.Node,
                edit.Verb,
                request.StopRemoved,
                request.Force
            )),
        ];
        return
        [
            .. edits,
            .. request
                .Addresses.Where(row =>
                    !edits.Any(edit => edit.Node == row.Node && (edit.IsAddition || edit.Verb == MembershipVerb.Remove))
                )
                .Select(static row => new PendingEdit(row.Node, Verb: null)),
        ];
    }

    /// <summary>Parses a <see cref="Row"/>. Returns null for any other text, such as an address.</summary>
    internal static PendingEdit? TryParse(string row) =>
        row.Split('/') is [Prefix, var name, var id, var flags]
        && Array.FindIndex(Verbs, each => each.Name == name) is >= 0 and int position
        && ulong.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out ulong node)
            ? new PendingEdit(new NodeId(node), Verbs[position].Verb, flags.StartsWith('s'), flags.EndsWith('f'))
            : null;

    /// <summary>Whether a configuration agrees with this edit. An added member may have any role.</summary>
    internal bool HoldsIn(Membership members) =>
        (Verb, members.Find(Node)?.Role) switch
        {
            (MembershipVerb.Remove, var role) => role is null,
            (MembershipVerb.Promote, var role) => role == MemberRole.Voter,
            (MembershipVerb.Demote, var role) => role == MemberRole.Learner,
            (_, var role) => role is not null,
        };

    public override string ToString() => $"{Verbs[PositionOf(Verb)].Name.Replace('-', ' ')} {Node}";

    private static int PositionOf(MembershipVerb? verb) => Array.FindIndex(Verbs, each => each.Verb == verb);
}
