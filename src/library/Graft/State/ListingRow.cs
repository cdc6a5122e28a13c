using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// A row of the default group's <see cref="AddressBook"/> that records what the <c>Peers</c> lists said about a node
/// (docs/internals/node.md, R15). Like a <see cref="PendingEdit"/>, it isn't an address, so older releases replicate
/// and ignore it. A node has at most one row of each form: <c>listed/node</c> and <c>unlisted/node/index/flags</c>.
/// </summary>
/// <param name="Node">The node.</param>
/// <param name="RemovedAfter">
/// If a scale-down removed the node, the index of the configuration that preceded the removal. Null if the row records
/// that the lists have named the node.
/// </param>
/// <param name="IsWitness">Whether the removed node was a witness.</param>
internal readonly record struct ListingRow(NodeId Node, LogIndex? RemovedAfter = null, bool IsWitness = false)
{
    private const ulong KeyStride = 0xC2B2_AE3D_27D4_EB4F;

    internal bool IsRemoval => RemovedAfter is not null;

    /// <inheritdoc cref="PendingEdit.Key"/>
    internal NodeId Key => new(unchecked(Node.Value + (KeyStride * (IsRemoval ? 2UL : 1UL))));

    internal string Text =>
        RemovedAfter is { } index
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"unlisted/{Node.Value}/{index.Value}/{(IsWitness ? "w" : "")}"
            )
            : string.Create(CultureInfo.InvariantCulture, $"listed/{Node.Value}");

    /// <summary>Parses a <see cref="Text"/>. Returns null for any other text, such as an address.</summary>
    internal static ListingRow? TryParse(string text) =>
        text.Split('/') switch
        {
            ["listed", var id] when Parse(id) is { } node => new ListingRow(new NodeId(node)),
            ["unlisted", var id, var after, var flags] when (Parse(id), Parse(after)) is ({ } node, { } index) =>
                new ListingRow(new NodeId(node), new LogIndex(index), flags == "w"),
            _ => null,
        };

    private static ulong? Parse(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}
