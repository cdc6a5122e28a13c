using System.Buffers.Binary;

namespace Graft.Network;

/// <summary>
/// Reads consecutive fields from a span. An invalid varint or a read past the end puts the reader into a permanent
/// failed state.
/// </summary>
/// <remarks>
/// A failed reader returns zeros and never throws, so a parser can read all fields and check once at the end.
/// </remarks>
internal ref struct WireReader
{
    private readonly ReadOnlySpan<byte> _source;

    internal WireReader(ReadOnlySpan<byte> source) => _source = source;

    internal int Position { get; private set; }

    internal bool HasFailed { get; private set; }

    internal readonly int Remaining => _source.Length - Position;

    internal void Fail() => HasFailed = true;

    internal byte ReadByte()
    {
        ReadOnlySpan<byte> bytes = ReadBytes(1);
        return bytes.IsEmpty ? (byte)0 : bytes[0];
    }

    internal ushort ReadUInt16()
    {
        ReadOnlySpan<byte> bytes = ReadBytes(2);
        return bytes.IsEmpty ? (ushort)0 : BinaryPrimitives.ReadUInt16LittleEndian(bytes);
    }

    internal uint ReadUInt32()
    {
        ReadOnlySpan<byte> bytes = ReadBytes(4);
        return bytes.IsEmpty ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(bytes);
    }

    internal ulong ReadUInt64()
    {
        ReadOnlySpan<byte> bytes = ReadBytes(8);
        return bytes.IsEmpty ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(bytes);
    }

    /// <summary>Reads a <see cref="Varint"/>. Only the shortest encoding is accepted.</summary>
    internal ulong ReadVarint()
    {
        if (HasFailed)
        {
            return 0;
        }

        HasFailed = Varint.Read(_source[Position..], out ulong value, out int length) != VarintForm.Canonical;
        Position += length;
        return HasFailed ? 0 : value;
    }

    internal ReadOnlySpan<byte> ReadBytes(int count)
    {
        if (HasFailed || count < 0 || count > Remaining)
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> bytes = _source.Slice(Position, count);
        Position += count;
        return bytes;
    }
}
