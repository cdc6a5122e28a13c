using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The metadata stored in a snapshot file.</summary>
/// <param name="Cluster">The cluster that the snapshot belongs to.</param>
/// <param name="Group">The group that the snapshot belongs to.</param>
/// <param name="Snapshot">The log position, the configuration and the file length.</param>
/// <param name="ContentBytes">The size of the state machine's data, in bytes.</param>
/// <param name="ChunkBytes">The number of content bytes in every chunk but the last.</param>
/// <param name="Chunks">The number of chunks.</param>
internal sealed record SnapshotDescription(
    ClusterId Cluster,
    GroupId Group,
    Snapshot Snapshot,
    long ContentBytes,
    int ChunkBytes,
    long Chunks
);
