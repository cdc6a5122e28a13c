using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Provides the metadata of a cluster whose archived group doesn't contain it.</summary>
/// <param name="Read">Returns this node's copy, or null if that is unavailable.</param>
/// <param name="CatchUpAsync">Waits until the copy is current, and returns a log position that it includes.</param>
internal sealed record MetadataSource(
    Func<ClusterMetadata?> Read,
    Func<CancellationToken, Task<(Epoch Epoch, LogIndex Index)>> CatchUpAsync
);
