using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A client read in progress.</summary>
/// <param name="Floor">
/// The highest commit index known to any node when the read began. A fresh read must see at least this.
/// </param>
/// <param name="Deadline">The time on the node's clock by which the core must complete the read.</param>
/// <param name="Level">The requested consistency level.</param>
internal readonly record struct OpenRead(LogIndex Floor, Instant Deadline, ReadLevel Level);
