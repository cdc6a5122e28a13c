using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A stored snapshot: the metadata that the core knows, and the state.</summary>
public sealed record SnapshotImage(Snapshot Snapshot, StateImage State);
