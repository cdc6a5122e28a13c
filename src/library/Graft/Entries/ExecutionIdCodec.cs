using System.Buffers.Binary;

namespace Graft;

/// <summary>Encodes an <see cref="ExecutionId"/> as its term and its number, both little-endian u64.</summary>
internal static class ExecutionIdCodec
{
    internal const int Size = 2 * sizeof(ulong);

    internal static void Write(ExecutionId id, Span<byte> into)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(into, id.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(into[sizeof(ulong)..], id.Number);
    }

    internal static ExecutionId Read(ReadOnlySpan<byte> bytes) =>
        new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[sizeof(ulong)..])
        );
}
