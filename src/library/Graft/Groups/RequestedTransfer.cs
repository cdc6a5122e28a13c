using Graft.Consensus;

namespace Graft;

/// <summary>A leadership transfer that an operator or the application requested from this node.</summary>
/// <param name="Target">The intended leader.</param>
/// <param name="At">When the transfer finished.</param>
internal sealed record RequestedTransfer(NodeId Target, Instant At);
