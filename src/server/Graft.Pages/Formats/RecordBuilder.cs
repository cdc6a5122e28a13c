using System.Buffers.Binary;

namespace Graft.Pages;

/// <summary>Builds the header and the little-endian fields of a journal record in a reusable buffer.</summary>
internal sealed class RecordBuilder
{
    private const int InitialBytes = 4 << 10;
    private const int KeptBytesMax = 1 << 20;

    private byte[] _buffer = new byte[InitialBytes];
    private int _length;
    private RecordKind _kind;

    internal void Begin(RecordKind kind)
    {
        if (_buffer.Length > KeptBytesMax)
        {
            _buffer = new byte[InitialBytes];
        }

        (_kind, _length) = (kind, RecordHeader.Bytes);
    }

    internal void Int32(int value) => BinaryPrimitives.WriteInt32LittleEndian(Take(sizeof(int)), value);

    internal void UInt32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Take(sizeof(uint)), value);

    internal void Int64(long value) => BinaryPrimitives.WriteInt64LittleEndian(Take(sizeof(long)), value);

    internal void UInt64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Take(sizeof(ulong)), value);

    internal void Bytes(ReadOnlySpan<byte> value) => value.CopyTo(Take(value.Length));

    /// <summary>Fills in the header.</summary>
    /// <returns>The header and the fields, valid until the next <see cref="Begin"/>.</returns>
    internal ReadOnlyMemory<byte> Finish(int bodyBytes, ulong previous, out ulong checksum)
    {
        var header = new RecordHeader(0, _kind, _length - RecordHeader.Bytes, bodyBytes);
        header.Write(_buffer);
        checksum = RecordHeader.ChecksumOf(_buffer.AsSpan(0, _length), previous);
        (header with { Checksum = checksum }).Write(_buffer);
        return _buffer.AsMemory(0, _length);
    }

    private Span<byte> Take(int bytes)
    {
        int start = _length;
        _length += bytes;
        if (_length > _buffer.Length)
        {
            Array.Resize(ref _buffer, (int)Math.Min(2L * _length, Array.MaxLength));
        }

        return _buffer.AsSpan(start, bytes);
    }
}
