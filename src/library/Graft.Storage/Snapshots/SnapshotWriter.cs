using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Writes a snapshot as the state machine streams it. The snapshot does not exist until <see cref="Complete"/> returns.
/// </summary>
/// <remarks>Not thread-safe. If disposed without <see cref="Complete"/>, it deletes the partial file.</remarks>
internal sealed class SnapshotWriter : IDisposable
{
    private readonly SnapshotFile _file;
    private readonly SnapshotHeader _header;
    private byte[] _chunk;
    private int _chunkBytes;
    private long _number;
    private uint _fileCrc;

    internal SnapshotWriter(SnapshotFile file, SnapshotHeader header, uint fileCrc)
    {
        (_file, _header, _fileCrc) = (file, header, fileCrc);
        _chunk = StorageBuffers.Pool.Rent(SnapshotFormat.ChunkHeaderBytes);
    }

    /// <summary>The number of content bytes written so far.</summary>
    public long ContentBytes { get; private set; }

    /// <summary>Appends to the content. Nothing is durable before <see cref="Complete"/>.</summary>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.NoSpace"/>. The partial file was deleted.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently, in this or an earlier call.
    /// </exception>
    /// <exception cref="ObjectDisposedException">
    /// The writer was completed or abandoned, or an earlier call failed.
    /// </exception>
    public void Write(ReadOnlySpan<byte> content)
    {
        ObjectDisposedException.ThrowIf(!_file.IsOpen, this);
        ContentBytes += content.Length;
        while (content.Length > 0)
        {
            int part = Math.Min(content.Length, _header.ChunkBytes - _chunkBytes);
            Reserve(SnapshotFormat.ChunkHeaderBytes + _chunkBytes + part);
            content[..part].CopyTo(_chunk.AsSpan(SnapshotFormat.ChunkHeaderBytes + _chunkBytes));
            content = content[part..];
            _chunkBytes += part;
            if (_chunkBytes == _header.ChunkBytes)
            {
                WriteChunk();
            }
        }
    }

    /// <summary>
    /// Finishes the content, makes the file and its name durable, and publishes the snapshot. Replaces any snapshot at
    /// the same position.
    /// </summary>
    /// <returns>
    /// The snapshot, including the file length. The log entries covered by the snapshot may now be compacted.
    /// </returns>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.NoSpace"/>. The partial file was deleted.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently. Whether the snapshot was published is unknown until the next start.
    /// </exception>
    /// <exception cref="ObjectDisposedException">
    /// The writer was completed or abandoned, or an earlier call failed.
    /// </exception>
    public Snapshot Complete()
    {
        ObjectDisposedException.ThrowIf(!_file.IsOpen, this);
        if (_chunkBytes > 0)
        {
            WriteChunk();
        }

        long offset = _header.Bytes + (_number * SnapshotFormat.ChunkHeaderBytes) + ContentBytes;
        var footer = new SnapshotFooter(_fileCrc, offset + SnapshotFormat.FooterBytes, ContentBytes);
        Span<byte> bytes = stackalloc byte[SnapshotFormat.FooterBytes];
        SnapshotFormat.WriteFooter(_header, footer, bytes);
        _file.Append(bytes);
        _file.Publish();
        ReturnBuffer();
        return _header.Snapshot with { Bytes = footer.FileBytes };
    }

    /// <summary>Deletes the partial file. Does nothing after <see cref="Complete"/>.</summary>
    public void Abandon()
    {
        _file.Abandon();
        ReturnBuffer();
    }

    /// <summary>Abandons the snapshot unless it was completed. Idempotent.</summary>
    public void Dispose() => Abandon();

    // The buffer grows with the content, because the snapshots of many groups may be open while they wait for a turn.
    private void Reserve(int bytes)
    {
        if (bytes > _chunk.Length)
        {
            byte[] larger = StorageBuffers.Pool.Rent(bytes);
            _chunk.AsSpan(0, SnapshotFormat.ChunkHeaderBytes + _chunkBytes).CopyTo(larger);
            ReturnBuffer();
            _chunk = larger;
        }
    }

    private void WriteChunk()
    {
        Span<byte> chunk = _chunk.AsSpan(0, SnapshotFormat.ChunkHeaderBytes + _chunkBytes);
        SnapshotFormat.SealChunk(_header, _number, chunk);
        _file.Append(chunk);
        _fileCrc = Crc32C.Continue(_fileCrc, chunk);
        _number++;
        _chunkBytes = 0;
    }

    private void ReturnBuffer()
    {
        byte[] chunk = _chunk;
        _chunk = [];
        if (chunk.Length > 0)
        {
            StorageBuffers.Pool.Return(chunk);
        }
    }
}
