using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>A member's report about itself, or the reason that the report is missing.</summary>
/// <param name="Node">The member.</param>
/// <param name="Known">The member's view of the group, or null if the member did not respond in time.</param>
/// <param name="Vitals">The health of the node and its machine, or null if not reported in time.</param>
/// <param name="Failure">The reason that the member did not respond, or null if the member responded.</param>
public sealed record MemberReport(NodeId Node, GroupInfo? Known, NodeVitals? Vitals, string? Failure);
