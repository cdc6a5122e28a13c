using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// An incremental parser that accepts a snapshot file in pieces of any size, and returns it as verified units.
/// </summary>
/// <remarks>
/// <para>
/// A unit is the header, a chunk or the footer. The parser moves from the header through the chunks to the end.
/// </para>
/// <para>
/// The parser buffers one unit at a time. Lengths in the file are checked against limits before they are used.
/// </para>
/// </remarks>
internal sealed class SnapshotParser(SnapshotExpectation expectation) : IDisposable
{
    private byte[] _buffer = StorageBuffers.Pool.Rent(SnapshotFormat.HeaderBytesMax);
    private int _gathered;
    private int _unitBytes;
    private uint _fileCrc;
    private int _lastChunkBytes;

    /// <summary>The header, or null until it is verified.</summary>
    public SnapshotHeader? Header { get; private set; }

    /// <summary>The footer, or null until the whole file is verified.</summary>
    public SnapshotFooter? Footer { get; private set; }

    public long Chunks { get; private set; }

    public long ContentBytes { get; private set; }

    /// <summary>The end offset of the last verified unit.</summary>
    public long VerifiedBytes { get; private set; }

    /// <summary>The file offset of the next expected byte.</summary>
    public long Position => VerifiedBytes + _gathered;

    /// <summary>The unit that <see cref="TryTake"/> has just completed. Valid until the next call.</summary>
    public ReadOnlySpan<byte> Unit => _buffer.AsSpan(0, _unitBytes);

    /// <summary>
    /// Consumes bytes from <paramref name="source"/> until a unit is complete or the input is exhausted.
    /// </summary>
    /// <returns>Whether <see cref="Unit"/> is a verified unit, which ends at <see cref="VerifiedBytes"/>.</returns>
    /// <param name="source">The input, which is advanced past the consumed bytes.</param>
    /// <param name="fault">
    /// The reason why the unit was rejected, or null. The bytes of a rejected unit are discarded, and
    /// <see cref="Position"/> returns to the start of the unit.
    /// </param>
    public bool TryTake(ref ReadOnlySpan<byte> source, out SnapshotFault? fault)
    {
        _unitBytes = 0;
        while (true)
        {
            fault =
                Footer is null || source.Length == 0
                    ? NextGoal(out int goal)
                    : TrailingBytesFault(source.Length, out goal);
            if (fault is null && _gathered < goal)
            {
                if (source.Length == 0)
                {
                    return false;
                }

                Gather(ref source, goal);
                continue;
            }

            fault ??= Verify(_buffer.AsSpan(0, goal));
            _gathered = 0;
            if (fault is not null)
            {
                return false;
            }

            _unitBytes = goal;
            VerifiedBytes += goal;
            return true;
        }
    }

    /// <summary>Discards the partial unit.</summary>
    public void DropUnit() => _gathered = 0;

    /// <summary>Returns the fault for a file that ends at this point, or null if the file is complete.</summary>
    public SnapshotFault? CheckEnd()
    {
        if (Footer is not null)
        {
            return null;
        }

        string part = Header is null ? "a complete header" : $"a complete chunk {Chunks} or a complete footer";
        return SnapshotFormat.Damaged(VerifiedBytes, part, $"the end of the file at byte {Position}");
    }

    public void Dispose()
    {
        byte[] buffer = _buffer;
        _buffer = [];
        if (buffer.Length > 0)
        {
            StorageBuffers.Pool.Return(buffer);
        }
    }

    private SnapshotFault TrailingBytesFault(int bytes, out int goal)
    {
        goal = 0;
        return SnapshotFormat.Damaged(VerifiedBytes, "the end of the file", $"at least {bytes} trailing bytes");
    }

    /// <summary>
    /// Determines how many bytes to buffer next: first enough to learn the unit's length, then the whole unit.
    /// </summary>
    private SnapshotFault? NextGoal(out int goal)
    {
        if (Header is null)
        {
            goal = SnapshotFormat.PrefixBytes;
            return _gathered < goal ? null : SnapshotFormat.ReadPrefix(_buffer, out goal);
        }

        goal = sizeof(uint);
        if (_gathered < goal)
        {
            return null;
        }

        SnapshotFault? fault = SnapshotFormat.ReadChunkBytes(Header, _buffer, VerifiedBytes, out int chunkBytes);
        goal = chunkBytes == 0 ? SnapshotFormat.FooterBytes : SnapshotFormat.ChunkHeaderBytes + chunkBytes;
        return fault is null && chunkBytes > 0 && Chunks > 0 && _lastChunkBytes < Header.ChunkBytes
            ? SnapshotFormat.Damaged(VerifiedBytes, "the footer after a short chunk", $"a chunk of {chunkBytes} bytes")
            : fault;
    }

    private void Gather(ref ReadOnlySpan<byte> source, int goal)
    {
        int part = Math.Min(goal - _gathered, source.Length);
        source[..part].CopyTo(_buffer.AsSpan(_gathered));
        _gathered += part;
        source = source[part..];
    }

    private SnapshotFault? Verify(ReadOnlySpan<byte> unit)
    {
        // Compute the CRC first: verifying a header may return the unit's buffer to the pool.
        uint crc = Crc32C.Continue(_fileCrc, unit);
        SnapshotFault? fault =
            Header is null ? VerifyHeader(unit)
            : BinaryPrimitives.ReadUInt32LittleEndian(unit) == 0 ? VerifyFooter(Header, unit)
            : VerifyChunk(Header, unit);
        _fileCrc = fault is null ? crc : _fileCrc;
        return fault;
    }

    private SnapshotFault? VerifyHeader(ReadOnlySpan<byte> unit)
    {
        SnapshotFault? fault = SnapshotFormat.ReadHeader(unit, expectation, out SnapshotHeader? header);
        if (header is not null && SnapshotFormat.ChunkHeaderBytes + header.ChunkBytes > _buffer.Length)
        {
            byte[] larger = StorageBuffers.Pool.Rent(SnapshotFormat.ChunkHeaderBytes + header.ChunkBytes);
            unit.CopyTo(larger);
            StorageBuffers.Pool.Return(_buffer);
            _buffer = larger;
        }

        Header = header;
        return fault;
    }

    private SnapshotFault? VerifyChunk(SnapshotHeader header, ReadOnlySpan<byte> unit)
    {
        SnapshotFault? fault = SnapshotFormat.CheckChunk(header, Chunks, unit, VerifiedBytes);
        if (fault is null)
        {
            Chunks++;
            _lastChunkBytes = unit.Length - SnapshotFormat.ChunkHeaderBytes;
            ContentBytes += _lastChunkBytes;
        }

        return fault;
    }

    private SnapshotFault? VerifyFooter(SnapshotHeader header, ReadOnlySpan<byte> unit)
    {
        SnapshotFault? fault = SnapshotFormat.ReadFooter(header, unit, VerifiedBytes, out SnapshotFooter footer);
        if (fault is null && footer.ContentBytes != ContentBytes)
        {
            fault = SnapshotFormat.Damaged(
                VerifiedBytes + 16,
                $"a content length of {ContentBytes}",
                $"{footer.ContentBytes}"
            );
        }

        fault ??= SnapshotFormat.CheckCrc(VerifiedBytes + 4, "file", _fileCrc, footer.FileCrc);
        Footer = fault is null ? footer : null;
        return fault;
    }
}
