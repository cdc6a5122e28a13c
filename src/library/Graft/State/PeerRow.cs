using Graft.Consensus;

namespace Graft;

/// <summary>
/// The row of the default group's <see cref="AddressBook"/> that records that a member runs with the <c>Peers</c>
/// option. Like a <see cref="PendingEdit"/>, it isn't an address, so older releases replicate and ignore it.
/// </summary>
internal static class PeerRow
{
    internal const string Text = "origin/peers";

    internal static NodeId KeyOf(NodeId node) => new(~node.Value);

    internal static NodeId NodeOf(NodeId key) => new(~key.Value);
}
