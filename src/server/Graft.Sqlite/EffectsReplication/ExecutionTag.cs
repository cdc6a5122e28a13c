using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>Encodes the last execution for the tag of a commit and the header of an image.</summary>
internal static class ExecutionTag
{
    /// <summary>The term and the number, as little-endian 64-bit integers.</summary>
    internal const int Bytes = 2 * sizeof(ulong);

    internal static void Write(ExecutionId id, Span<byte> tag)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(tag, id.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(tag[sizeof(ulong)..], id.Number);
    }

    internal static ExecutionId Read(ReadOnlySpan<byte> tag) =>
        new(
            BinaryPrimitives.ReadUInt64LittleEndian(tag),
            BinaryPrimitives.ReadUInt64LittleEndian(tag[sizeof(ulong)..])
        );
}
