using Graft.Consensus;

namespace Graft;

/// <summary>
/// Identifies the owner of a state machine's state. Passed to <see cref="IDiskStateMachine.OpenAsync"/> before any
/// other call.
/// </summary>
/// <param name="Cluster">The cluster that the node belongs to.</param>
/// <param name="Node">The node.</param>
/// <param name="Group">The group. A node may be in many groups, each with its own state machine.</param>
public sealed record MachineContext(ClusterId Cluster, NodeId Node, GroupId Group);
