using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>This node's connectivity to another member.</summary>
/// <param name="Node">The member.</param>
/// <param name="Link">
/// The outgoing connection to the member, including the last error, round-trip time and queue. Null if nothing has been
/// sent to the member yet.
/// </param>
/// <param name="SilentFor">
/// The time since the last message, for any group, on the member's connection to this node. Null if the member has no
/// such connection.
/// </param>
public sealed record PeerStatus(NodeId Node, LinkStatus? Link, TimeSpan? SilentFor)
{
    /// <summary>
    /// Gets the member's address according to the log, or null if the log has none. Followers know each other's
    /// addresses this way even without a link.
    /// </summary>
    public NodeAddress? Address { get; init; }
}
