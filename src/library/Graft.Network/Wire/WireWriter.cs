using System.Buffers.Binary;

namespace Graft.Network;

/// <summary>Writes consecutive fields into a span, which must be large enough.</summary>
internal ref struct WireWriter
{
    internal const int VarintBytesMax = Varint.MaxBytes;

    private readonly Span<byte> _destination;

    internal WireWriter(Span<byte> destination) => _destination = destination;

    internal int Position { get; private set; }

    internal void Write(byte value) => _destination[Position++] = value;

    internal void Write(ushort value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_destination[Position..], value);
        Position += 2;
    }

    internal void Write(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_destination[Position..], value);
        Position += 4;
    }

    internal void Write(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_destination[Position..], value);
        Position += 8;
    }

    internal void WriteVarint(ulong value) => Position += Varint.Write(_destination[Position..], value);

    internal void Write(scoped ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_destination[Position..]);
        Position += bytes.Length;
    }

    /// <summary>Reserves bytes for the caller to fill in.</summary>
    internal Span<byte> Skip(int count)
    {
        Span<byte> reserved = _destination.Slice(Position, count);
        Position += count;
        return reserved;
    }
}
