using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Serves a stored snapshot to another node.</summary>
/// <param name="reader">Reads the snapshot.</param>
/// <param name="pin">Prevents compaction of the log after the snapshot.</param>
/// <param name="onUnreadable">Called if the snapshot cannot be read.</param>
internal sealed class StoredSnapshotSource(SnapshotReader reader, IDisposable pin, Action<Exception> onUnreadable)
    : ISnapshotSource
{
    public long TotalBytes => reader.FileBytes;

    // Position and length identify a snapshot within a cluster, and every unit of the file has its own checksum.
    public uint Checksum =>
        unchecked(
            (uint)(reader.Snapshot.Last.Index.Value ^ (reader.Snapshot.Last.Term.Value << 16) ^ (ulong)reader.FileBytes)
        );

    public ValueTask<int> ReadAsync(long offset, Memory<byte> buffer, CancellationToken cancellation)
    {
        try
        {
            return ValueTask.FromResult(reader.ReadRaw(offset, buffer.Span));
        }
        catch (Exception unreadable) when (unreadable is SnapshotException or DiskException)
        {
            onUnreadable(unreadable);
            throw new IOException(unreadable.Message, unreadable);
        }
    }

    public void Dispose()
    {
        pin.Dispose();
        reader.Dispose();
    }
}
