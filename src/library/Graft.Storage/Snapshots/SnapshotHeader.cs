using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The fields of a snapshot file's header.</summary>
/// <param name="Cluster">The cluster that the snapshot belongs to.</param>
/// <param name="Group">The group that the snapshot belongs to.</param>
/// <param name="Snapshot">The log position and the configuration. The size is not stored in the header.</param>
/// <param name="ChunkBytes">The number of content bytes in every chunk but the last.</param>
/// <param name="Bytes">The length of the header, which is the offset of the first chunk.</param>
/// <param name="Crc">The header's checksum, which seeds the chunks' checksums.</param>
internal sealed record SnapshotHeader(
    ClusterId Cluster,
    GroupId Group,
    Snapshot Snapshot,
    int ChunkBytes,
    int Bytes,
    uint Crc
)
{
    /// <summary>Returns the file offset of a chunk.</summary>
    public long OffsetOfChunk(long number) => Bytes + (number * (SnapshotFormat.ChunkHeaderBytes + (long)ChunkBytes));

    /// <summary>Returns the number of chunks needed for the given content size.</summary>
    public long ChunksOf(long contentBytes) => (contentBytes / ChunkBytes) + (contentBytes % ChunkBytes == 0 ? 0 : 1);
}
