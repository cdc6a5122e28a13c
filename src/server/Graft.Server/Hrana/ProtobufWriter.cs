using System.Buffers;
using System.Buffers.Binary;
using Graft.Network;

namespace Graft.Server;

/// <summary>Writes protobuf fields (https://protobuf.dev/programming-guides/encoding/).</summary>
/// <remarks>
/// A message's length prefix is only known after the message has been written, so five bytes are reserved for the
/// prefix. Parsers accept varints that are longer than necessary.
/// </remarks>
/// <param name="output">The destination. Written bytes must not move until they are sent.</param>
internal sealed class ProtobufWriter(PooledBufferWriter output)
{
    private const int LengthBytes = 5;

    private readonly Stack<(Memory<byte> Length, long Start)> _open = new();

    /// <summary>Begins a nested message in a field. The caller must call <see cref="End"/>.</summary>
    internal void Begin(int field)
    {
        WriteKey(field, 2);
        Begin();
    }

    /// <summary>Begins a length-prefixed message without a field key.</summary>
    internal void Begin()
    {
        Memory<byte> length = output.GetMemory(LengthBytes)[..LengthBytes];
        output.Advance(LengthBytes);
        _open.Push((length, output.WrittenCount));
    }

    /// <summary>Ends the most recently begun message.</summary>
    internal void End()
    {
        (Memory<byte> length, long start) = _open.Pop();
        Varint.Fill(length.Span, (ulong)(output.WrittenCount - start));
    }

    /// <summary>
    /// Begins a message of known length, with the shortest possible length prefix. Don't call <see cref="End"/>
    /// afterward.
    /// </summary>
    internal void Begin(int field, long bytes)
    {
        WriteKey(field, 2);
        WriteVarint((ulong)bytes);
    }

    /// <summary>Returns the encoded size of a varint.</summary>
    internal static int SizeOf(ulong value) => Varint.SizeOf(value);

    /// <summary>Returns the encoded size of a <c>sint64</c>.</summary>
    internal static int SizeOfSigned(long value) => SizeOf(ZigZag(value));

    /// <summary>Writes an empty message.</summary>
    internal void WriteEmpty(int field) => WriteBytes(field, default);

    internal void WriteNumber(int field, ulong value)
    {
        WriteKey(field, 0);
        WriteVarint(value);
    }

    /// <summary>Writes a <c>sint64</c>.</summary>
    internal void WriteSigned(int field, long value) => WriteNumber(field, ZigZag(value));

    internal void WriteDouble(int field, double value)
    {
        WriteKey(field, 1);
        BinaryPrimitives.WriteDoubleLittleEndian(output.GetSpan(sizeof(double)), value);
        output.Advance(sizeof(double));
    }

    internal void WriteBytes(int field, ReadOnlySpan<byte> bytes)
    {
        WriteKey(field, 2);
        WriteVarint((ulong)bytes.Length);
        output.Write(bytes);
    }

    /// <summary>Writes a string, or nothing if it is null.</summary>
    internal void WriteText(int field, string? text)
    {
        if (text is not null)
        {
            WriteBytes(field, System.Text.Encoding.UTF8.GetBytes(text));
        }
    }

    private static ulong ZigZag(long value) => unchecked((ulong)((value << 1) ^ (value >> 63)));

    private void WriteKey(int field, int type) => WriteVarint(((ulong)field << 3) | (uint)type);

    private void WriteVarint(ulong value) => output.Advance(Varint.Write(output.GetSpan(Varint.MaxBytes), value));
}
