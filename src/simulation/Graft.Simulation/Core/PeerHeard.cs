using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A host's liveness information for a peer that a quiesced core relies on.</summary>
/// <param name="Life">The peer's incarnation when the core quiesced.</param>
/// <param name="At">When the peer was last heard from, or null if it was already absent at that time.</param>
internal readonly record struct PeerHeard(int Life, Instant? At);
