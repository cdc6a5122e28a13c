using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A group's interface to the other nodes.</summary>
internal interface IPeers
{
    /// <summary>
    /// Sends a message, copying any required entry data before returning. A message that cannot be sent is dropped,
    /// which Raft tolerates.
    /// </summary>
    /// <returns>False if the message is known to be dropped.</returns>
    bool Send(GroupId group, in Message message, ReadOnlySpan<StoredEntry> entries);

    /// <inheritdoc cref="PeerLink.IsSending"/>
    bool IsSending(GroupId group, NodeId node) => false;

    /// <summary>
    /// Signals that a node is now needed. If the connection is in reconnect backoff, the next attempt starts
    /// immediately.
    /// </summary>
    void ReconnectNow(NodeId node) { }

    /// <summary>
    /// Returns when a node was last heard from, for any group, or the distant past if the node has never connected.
    /// Closing a connection doesn't change the result, because the node may still be alive.
    /// </summary>
    Instant HeardAt(NodeId node);

    /// <summary>
    /// Returns the latest time at which a node is known to have heard from this one, which is the send time of a recent
    /// ping that the node acknowledged.
    /// </summary>
    Instant HasHeardUsAt(NodeId node) => HeardAt(node);

    /// <summary>
    /// Returns the incarnation of a node, or <see cref="Incarnation.Unknown"/> if the node is not connected.
    /// </summary>
    Incarnation IncarnationOf(NodeId node);

    /// <summary>
    /// The shortest election timeout that any other node has reported, or the maximum value if none has.
    /// </summary>
    TimeSpan ShortestTimeout => TimeSpan.MaxValue;

    /// <summary>Returns the election timeout that another node has announced, or null if none was announced.</summary>
    TimeSpan? ElectionTimeoutOf(NodeId node) => null;

    /// <summary>
    /// Returns whether a node announced one of the <see cref="WireFeatures"/> in its last handshake, or null if this
    /// node has never been connected to it.
    /// </summary>
    bool? Supports(NodeId node, ulong feature) => null;

    /// <summary>Returns the status of this node's link to another node, or null if no link exists.</summary>
    LinkStatus? LinkOf(NodeId node) => null;

    /// <summary>Returns the address that another node has advertised, or null if none is known.</summary>
    NodeAddress? AddressOf(NodeId node) => null;

    /// <summary>
    /// Starts fetching a snapshot. The result is reported to <see cref="GroupActor.SnapshotFetched"/> or
    /// <see cref="GroupActor.SnapshotFetchFailed"/>.
    /// </summary>
    void FetchSnapshot(GroupActor group, Snapshot snapshot, NodeId from);

    /// <summary>
    /// Fetches a missing state from other nodes, retrying until the group no longer needs one.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="holders">The nodes that have the state.</param>
    /// <param name="beyond">The last entry applied here. The snapshot must end after this entry.</param>
    void FetchState(GroupActor group, IReadOnlyList<NodeId> holders, LogIndex beyond) { }

    /// <summary>Queries nodes for their applied indexes.</summary>
    /// <param name="group">The group.</param>
    /// <param name="nodes">The nodes to query.</param>
    /// <param name="onResponses">
    /// Receives the responses that arrive within a second. Nodes that don't respond are omitted.
    /// </param>
    void QueryApplied(
        GroupId group,
        IReadOnlyList<NodeId> nodes,
        Action<IReadOnlyList<(NodeId Node, LogIndex Applied)>> onResponses
    ) => onResponses([]);

    /// <summary>Asks a member for its disk space. The callback receives null if the member is unreachable.</summary>
    void QuerySpace(GroupId group, NodeId node, SpaceNeed need, Action<SpaceReport?> onReport) =>
        onReport(SpaceReport.Unlimited);

    /// <summary>Calls another node.</summary>
    /// <exception cref="CallException">No response arrived.</exception>
    ValueTask<CallReply> CallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => new(new CallReply(ReplyStatus.Rejected, default));

    /// <summary>Cancels fetching a snapshot.</summary>
    void AbandonSnapshot(GroupId group, EntryId last);
}
