using System.Buffers.Binary;

namespace Graft.Archive;

/// <summary>A block's header (docs/internals/archive-format.md, 2.2).</summary>
/// <param name="Stored">The number of stored bytes that follow, excluding the trailing <see cref="BlockSeal"/>.</param>
/// <param name="Content">The block's uncompressed size.</param>
/// <param name="Flags">How the block is stored.</param>
internal readonly record struct BlockHeader(int Stored, int Content, BlockFlags Flags)
{
    internal const int Size = 12;

    /// <summary>The maximum uncompressed size of a block.</summary>
    internal const int ContentMax = 1 << 20;

    /// <summary>
    /// Parses a header that isn't verified yet. The block's seal covers the header, but the header's values are needed
    /// to locate the seal.
    /// </summary>
    /// <returns>False if the bytes can't be a block header.</returns>
    internal static bool TryRead(ReadOnlySpan<byte> bytes, out BlockHeader head)
    {
        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        uint content = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]);
        uint flags = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        bool isValid = content <= ContentMax && stored <= content && flags <= (uint)BlockFlags.All;
        head = isValid ? new((int)stored, (int)content, (BlockFlags)flags) : default;
        return isValid && (head.Flags.HasFlag(BlockFlags.Compressed) || stored == content);
    }

    internal void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, (uint)Stored);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[4..], (uint)Content);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], (uint)Flags);
    }
}
