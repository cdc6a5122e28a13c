using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Archive;

/// <summary>Reads the objects that store the <see cref="ClusterMetadata"/> of a <c>graft run</c> cluster.</summary>
internal sealed class MetadataObjects(IArchiveStore store, ClusterId cluster, ArchiveKeys keys)
{
    private const int ContentBytesMax = 256 << 20;

    /// <summary>Lists the objects, oldest first.</summary>
    internal async Task<MetadataName[]> ListAsync(CancellationToken cancellation) =>
        [
            .. (await store.ListAllAsync(MetadataName.PrefixOf(cluster), cancellation))
                .Select(static each => ObjectName.Parse(each.Name))
                .OfType<MetadataName>(),
        ];

    /// <summary>Reads the last object that was uploaded by a given time; null if there is none.</summary>
    /// <exception cref="ArchiveException">That object is unreadable. An older one may have revoked tokens.</exception>
    internal async Task<ClusterMetadata?> FindAsync(DateTimeOffset time, CancellationToken cancellation) =>
        Array.FindLast(await ListAsync(cancellation), each => each.Time <= time) is { } name
            ? await ReadAsync(name, cancellation)
            : null;

    /// <exception cref="ArchiveException">The object is unreadable.</exception>
    internal async Task<ClusterMetadata> ReadAsync(MetadataName name, CancellationToken cancellation)
    {
        using ObjectReader reader = await ObjectReader.OpenAsync(store, $"{name}", keys, 64 << 10, cancellation);
        var content = new System.Buffers.ArrayBufferWriter<byte>();
        while (await reader.ReadAsync(content.GetMemory(), cancellation) is > 0 and int count)
        {
            content.Advance(count);
            if (content.WrittenCount > ContentBytesMax)
            {
                throw reader.Damaged("the content is too large.");
            }
        }

        try
        {
            return ClusterMetadata.Decode(content.WrittenSpan);
        }
        catch (Exception malformed) when (malformed is FormatException or SqlFormatException)
        {
            throw reader.Damaged(malformed.Message);
        }
    }
}
