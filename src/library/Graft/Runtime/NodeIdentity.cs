using Graft.Consensus;

namespace Graft;

/// <summary>A node's identity, which is fixed when the data directory is initialized.</summary>
/// <param name="Cluster">The cluster that the node belongs to.</param>
/// <param name="Node">The node's ID.</param>
public readonly record struct NodeIdentity(ClusterId Cluster, NodeId Node);
