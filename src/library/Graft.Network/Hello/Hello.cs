using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The handshake request, in which the dialing side identifies itself (docs/internals/wire-format.md, section 3).
/// </summary>
public sealed record Hello
{
    /// <summary>The purpose of the connection.</summary>
    public required ConnectionKind Kind { get; init; }

    /// <summary>
    /// The protocol versions that the sender supports. The default is all versions that this build supports.
    /// </summary>
    public VersionRange Versions { get; init; } = VersionRange.Spoken;

    /// <summary>
    /// A bit mask of optional features. A feature is used only if both sides set the corresponding bit.
    /// </summary>
    public ulong Features { get; init; }

    /// <summary>The sender's cluster. Zero means unknown, as for a client or a node that is about to join.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The sender's node id. Null for a client, which can only make calls.</summary>
    public NodeId? Node { get; init; }

    /// <summary>The sender's incarnation. <see cref="Incarnation.Unknown"/> for a client.</summary>
    public Incarnation Incarnation { get; init; }

    /// <summary>The node that the sender expects to reach, or null to accept any.</summary>
    public NodeId? Expected { get; init; }

    /// <summary>
    /// The epoch of the sender's configurations, which identifies the latest recovery from a lost quorum. None for a
    /// client or a node that has no configuration yet.
    /// </summary>
    public Epoch Epoch { get; init; }

    /// <summary>The extent of the sender's log. All zero if not reported.</summary>
    public LogExtent Log { get; init; }

    /// <summary>The sender's advertised address, if any.</summary>
    public NodeAddress? Advertised { get; init; }

    /// <summary>The identity that the sender claims, or null if the sender has no credential.</summary>
    public Login? Login { get; init; }

    /// <summary>
    /// The dialed address, if the authentication proof is bound to that address. Null if the proof is valid on any node
    /// that accepts the credential.
    /// </summary>
    internal NodeAddress? Target { get; init; }

    /// <summary>The name of the group that a client selects, or null.</summary>
    internal string? GroupName { get; init; }

    /// <summary>
    /// The ID of the selected group, which takes precedence over the name; null if there is none. The acceptor replaces
    /// it with the result of <see cref="IGroupLogins.SelectAsync"/>.
    /// </summary>
    internal GroupId? Group { get; init; }

    internal bool SelectsGroup => Group is not null || GroupName is not null;

    /// <summary>
    /// The <see cref="IConnection.RemoteName"/> of the connection that delivered this handshake, or empty if the
    /// handshake was not received on an accepted connection. Not transmitted.
    /// </summary>
    public string RemoteName { get; init; } = "";

    /// <summary>
    /// The verifier against which the sender authenticated, or null if the sender did not authenticate or was not
    /// challenged. Not transmitted.
    /// </summary>
    public Verifier? ProvedBy { get; init; }
}
