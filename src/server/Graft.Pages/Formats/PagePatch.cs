using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>The bytes in which a page differs from its anchor, an earlier image in the same journal segment.</summary>
internal static class PagePatch
{
    private const int RangeHeaderBytes = 2 * sizeof(ushort);

    /// <summary>Writes a patch, unless it would exceed a quarter of the page.</summary>
    /// <returns>The length of the patch, or zero.</returns>
    internal static int Encode(ReadOnlySpan<byte> anchor, ReadOnlySpan<byte> page, Span<byte> patch)
    {
        // Comparing whole words merges nearby changes into one range.
        ReadOnlySpan<ulong> before = MemoryMarshal.Cast<byte, ulong>(anchor);
        ReadOnlySpan<ulong> after = MemoryMarshal.Cast<byte, ulong>(page);
        int length = sizeof(ushort);
        int word = after.CommonPrefixLength(before);
        while (word < after.Length)
        {
            int start = word * sizeof(ulong);
            while (word < after.Length && after[word] != before[word])
            {
                word++;
            }

            ReadOnlySpan<byte> range = page[start..(word * sizeof(ulong))];
            if (length + RangeHeaderBytes + range.Length > page.Length / 4)
            {
                return 0;
            }

            BinaryPrimitives.WriteUInt16LittleEndian(patch[length..], (ushort)start);
            BinaryPrimitives.WriteUInt16LittleEndian(patch[(length + sizeof(ushort))..], (ushort)range.Length);
            range.CopyTo(patch[(length + RangeHeaderBytes)..]);
            length += RangeHeaderBytes + range.Length;
            word += after[word..].CommonPrefixLength(before[word..]);
        }

        BinaryPrimitives.WriteUInt16LittleEndian(patch, (ushort)(length - sizeof(ushort)));
        return length;
    }

    /// <summary>Reads a patch from a segment, and applies it to a copy of its anchor.</summary>
    /// <inheritdoc cref="TryApply(ReadOnlySpan{byte}, Span{byte})" path="/returns"/>
    internal static bool TryApply(IDiskFile segment, long offset, Span<byte> page)
    {
        Span<byte> header = stackalloc byte[sizeof(ushort)];
        if (!segment.TryReadFully(header, offset))
        {
            return false;
        }

        int length = LengthOf(header);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            return segment.TryReadFully(buffer.AsSpan(0, length), offset) && TryApply(buffer.AsSpan(0, length), page);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Applies the patch at the start of a span to a copy of its anchor.</summary>
    /// <returns>False if the patch is malformed. Only the page's hash reveals other damage.</returns>
    internal static bool TryApply(ReadOnlySpan<byte> patch, Span<byte> page)
    {
        if (LengthOf(patch) > patch.Length)
        {
            return false;
        }

        ReadOnlySpan<byte> rest = patch[sizeof(ushort)..LengthOf(patch)];
        while (rest.Length >= RangeHeaderBytes)
        {
            int start = BinaryPrimitives.ReadUInt16LittleEndian(rest);
            int length = BinaryPrimitives.ReadUInt16LittleEndian(rest[sizeof(ushort)..]);
            if (RangeHeaderBytes + length > rest.Length || start + length > page.Length)
            {
                return false;
            }

            rest.Slice(RangeHeaderBytes, length).CopyTo(page[start..]);
            rest = rest[(RangeHeaderBytes + length)..];
        }

        return rest.IsEmpty;
    }

    private static int LengthOf(ReadOnlySpan<byte> patch) =>
        sizeof(ushort) + BinaryPrimitives.ReadUInt16LittleEndian(patch);
}
