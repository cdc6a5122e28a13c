using Graft.Consensus;

namespace Graft.Network;

/// <summary>The node that owns an <see cref="Endpoint"/> and handles the incoming traffic.</summary>
/// <remarks>
/// Methods are called on connection loops, concurrently in production. An exception from <see cref="ServeAsync"/> fails
/// only that request. An exception from another method is treated as a bug and reported through <see cref="Faulted"/>.
/// </remarks>
internal interface IEndpointHost : IHelloPolicy
{
    /// <summary>
    /// Delivers a message, which the host then owns. Must not block: enqueue the message in the group's inbox.
    /// </summary>
    /// <remarks>
    /// Messages from one connection arrive in order, except that an append can be overtaken by messages of other kinds
    /// or groups. Once a newer connection from the same node is accepted, the older connection delivers no more
    /// messages (bug L01 in docs/internals/museum.md).
    /// </remarks>
    void Received(PeerMessage message);

    /// <summary>
    /// Called when the outbound link to a node has connected. Messages sent from now on can be delivered.
    /// </summary>
    void PeerConnected(NodeId node, Welcome welcome);

    /// <summary>
    /// Called when the outbound link to a node has disconnected, once after each <see cref="PeerConnected"/>.
    /// </summary>
    void PeerLost(NodeId node, string why);

    /// <summary>Called each time a node refuses a connection attempt of the outbound link.</summary>
    void PeerRefused(NodeId node, HelloRefusal refusal) { }

    /// <summary>
    /// Called when a node has connected to this one and is therefore alive. The outbound link to that node, if any,
    /// retries immediately.
    /// </summary>
    void PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised);

    /// <summary>
    /// Serves one request. Requests on a connection run concurrently, and responses are sent in order of completion.
    /// </summary>
    /// <param name="request">The request. The body is valid until the returned task completes.</param>
    /// <param name="cancellation">
    /// Canceled when the caller cancels, the call times out, or the connection closes.
    /// </param>
    /// <returns>The response. The endpoint owns the body until the response has been sent.</returns>
    ValueTask<CallReply> ServeAsync(CallRequest request, CancellationToken cancellation);

    /// <summary>
    /// Returns the group's snapshot that ends at the given entry, or null if there is none. The endpoint disposes the
    /// returned source.
    /// </summary>
    ISnapshotSource? FindSnapshot(GroupId group, EntryId last, NodeId asker);

    /// <summary>Reports an event of interest to operators, for the node to log.</summary>
    void Happened(in NetworkEvent what);

    /// <summary>
    /// Reports a bug in the endpoint or the host. The affected operation was aborted midway, and the process should
    /// stop.
    /// </summary>
    void Faulted(Exception exception);
}
