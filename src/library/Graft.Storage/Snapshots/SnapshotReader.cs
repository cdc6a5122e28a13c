using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Reads a snapshot, either as content for a state machine or as raw bytes for another node. The snapshot is not pruned
/// while it is open.
/// </summary>
/// <remarks>
/// <para>Not thread-safe. Each chunk is verified before any of its bytes are returned, including for raw reads.</para>
/// <para>
/// A corrupt chunk may follow chunks that were already returned, so a restore that fails with an exception must be
/// discarded entirely.
/// </para>
/// </remarks>
internal sealed class SnapshotReader : IDisposable
{
    private const long None = -2;
    private const long HeaderUnit = -1;

    private readonly SnapshotStore? _store;
    private readonly string _path;
    private readonly IDiskFile _file;
    private readonly SnapshotHeader _header;
    private readonly long _footerOffset;
    private byte[] _buffer;
    private long _unit = None;
    private long _position;
    private bool _isDisposed;

    internal SnapshotReader(
        SnapshotStore? store,
        string path,
        IDiskFile file,
        SnapshotDescription description,
        SnapshotHeader header
    )
    {
        (_store, _path, _file, _header) = (store, path, file, header);
        Description = description;
        _footerOffset = FileBytes - SnapshotFormat.FooterBytes;
        _buffer = StorageBuffers.Pool.Rent(header.Bytes);
    }

    /// <summary>The snapshot's metadata. The header and footer were verified when the file was opened.</summary>
    public SnapshotDescription Description { get; }

    /// <summary>The log position, configuration and file length.</summary>
    public Snapshot Snapshot => Description.Snapshot;

    /// <summary>The size of the content that the state machine wrote, in bytes.</summary>
    public long ContentBytes => Description.ContentBytes;

    /// <summary>The length of the file, as announced to receivers. <see cref="ReadRaw"/> ends at this offset.</summary>
    public long FileBytes => Snapshot.Bytes;

    /// <summary>Reads the next bytes of the content.</summary>
    /// <returns>
    /// The number of bytes read. The result is less than the buffer's length only at the end of the content, and zero
    /// after that.
    /// </returns>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.Damaged"/>. Discard everything read so far.
    /// </exception>
    /// <exception cref="DiskException">The disk read failed.</exception>
    public int Read(Span<byte> content)
    {
        int read = Read(content, _position);
        _position += read;
        return read;
    }

    /// <summary>Reads content at an offset, without changing the position of <see cref="Read(Span{byte})"/>.</summary>
    /// <inheritdoc cref="Read(Span{byte})"/>
    public int Read(Span<byte> content, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        int done = 0;
        while (done < content.Length && offset + done < ContentBytes)
        {
            long position = offset + done;
            ReadOnlySpan<byte> chunk = Load(position / _header.ChunkBytes);
            ReadOnlySpan<byte> rest = chunk[(SnapshotFormat.ChunkHeaderBytes + (int)(position % _header.ChunkBytes))..];
            done += CopyStart(rest, content[done..]);
        }

        return done;
    }

    /// <summary>Reads the raw bytes of the file, for sending to another node.</summary>
    /// <returns>
    /// The number of bytes read. The result is less than the buffer's length only at the end of the file, and zero
    /// after that.
    /// </returns>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.Damaged"/>. The bytes returned earlier are intact, but the rest can't be sent.
    /// </exception>
    /// <exception cref="DiskException">The disk read failed.</exception>
    /// <exception cref="ObjectDisposedException">The reader has been disposed.</exception>
    public int ReadRaw(long offset, Span<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        int done = 0;
        while (done < bytes.Length && offset + done < FileBytes)
        {
            long position = offset + done;
            long unit =
                position < _header.Bytes ? HeaderUnit
                : position >= _footerOffset ? Description.Chunks
                : (position - _header.Bytes) / (SnapshotFormat.ChunkHeaderBytes + _header.ChunkBytes);
            ReadOnlySpan<byte> loaded = Load(unit);
            done += CopyStart(loaded[(int)(position - OffsetOf(unit))..], bytes[done..]);
        }

        return done;
    }

    /// <summary>Closes the snapshot and allows it to be pruned. Idempotent.</summary>
    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        _file.Dispose();
        _store?.Unpin(_path);
        StorageBuffers.Pool.Return(_buffer);
        _buffer = [];
    }

    private static int CopyStart(ReadOnlySpan<byte> source, Span<byte> destination)
    {
        int part = Math.Min(source.Length, destination.Length);
        source[..part].CopyTo(destination);
        return part;
    }

    private long OffsetOf(long unit) =>
        unit == HeaderUnit ? 0
        : unit == Description.Chunks ? _footerOffset
        : _header.OffsetOfChunk(unit);

    private long EndOf(long unit) => unit == Description.Chunks ? FileBytes : OffsetOf(unit + 1);

    /// <summary>Loads and verifies a unit: the header, a chunk or the footer. The most recent unit is cached.</summary>
    private ReadOnlySpan<byte> Load(long unit)
    {
        long offset = OffsetOf(unit);
        int length = (int)(EndOf(unit) - offset);

        // The buffer grows on demand, because the snapshots of many groups may be open while they wait for a turn.
        if (length > _buffer.Length)
        {
            byte[] larger = StorageBuffers.Pool.Rent(length);
            StorageBuffers.Pool.Return(_buffer);
            _buffer = larger;
        }

        Span<byte> bytes = _buffer.AsSpan(0, length);
        if (_unit == unit)
        {
            return bytes;
        }

        _unit = None;
        int read = _file.ReadAll(bytes, offset);
        SnapshotFault? fault =
            read < bytes.Length
                ? SnapshotFormat.Damaged(
                    offset,
                    $"{bytes.Length} bytes",
                    $"the end of the file at byte {offset + read}"
                )
                : Check(unit, bytes, offset);
        if (fault is not null)
        {
            throw SnapshotException.Of(_path, fault);
        }

        _unit = unit;
        return bytes;
    }

    private SnapshotFault? Check(long unit, ReadOnlySpan<byte> bytes, long offset)
    {
        if (unit == HeaderUnit)
        {
            SnapshotFault? fault = SnapshotFormat.ReadHeader(
                bytes,
                SnapshotExpectation.Anything,
                out SnapshotHeader? header
            );
            return fault ?? SnapshotFormat.CheckCrc(0, "header", header!.Crc, _header.Crc);
        }

        if (unit == Description.Chunks)
        {
            return SnapshotFormat.ReadFooter(_header, bytes, offset, out _);
        }

        SnapshotFault? length = SnapshotFormat.ReadChunkBytes(_header, bytes, offset, out int chunkBytes);
        if (length is null && chunkBytes != bytes.Length - SnapshotFormat.ChunkHeaderBytes)
        {
            length = SnapshotFormat.Damaged(
                offset,
                $"a chunk of {bytes.Length - SnapshotFormat.ChunkHeaderBytes} bytes",
                $"{chunkBytes} bytes"
            );
        }

        return length ?? SnapshotFormat.CheckChunk(_header, unit, bytes, offset);
    }
}
