using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The values that a connection's handshake provides for all messages. A message repeats the cluster or the sender's
/// incarnation only if that value differs.
/// </summary>
internal readonly record struct MessageEnds(ClusterId Cluster, NodeId From, NodeId To, Incarnation FromIncarnation);
