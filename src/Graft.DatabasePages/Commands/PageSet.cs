using System.Buffers.Binary;
using System.IO.Compression;
using Snappier;

namespace Graft.DatabasePages;

/// <summary>
/// Whole pages with their numbers, compressed together: pages of one transaction resemble each other.
/// </summary>
/// <remarks>As bytes: count, how they're compressed, the numbers, the pages. See docs/internals/pages.md.</remarks>
/// <param name="Numbers">Four bytes each, little-endian, in the order of the pages. A later page of a number
/// counts.</param>
/// <param name="Pages">The pages, as <paramref name="Packing"/> says.</param>
/// <param name="Packing">How they are compressed.</param>
internal readonly record struct PageSet(ReadOnlyMemory<byte> Numbers, ReadOnlyMemory<byte> Pages, PagePacking Packing)
{
    internal const int HeadBytes = 5;

    // The fastest. With more effort a commit waits longer for its processor than a network does for the bytes.
    private const int Quality = 1;
    private const int WindowBits = 18;

    // Brotli makes pages shorter, but it builds tables first. For a few pages that takes longer than to write them.
    private const int SnappyBytesMax = 32 << 10;

    internal int Count => Numbers.Length / sizeof(uint);

    /// <summary>The number of a page, by its place.</summary>
    internal uint this[int place] => BinaryPrimitives.ReadUInt32LittleEndian(Numbers.Span[(place * sizeof(uint))..]);

    /// <summary>The most bytes that a set of so many bytes of pages takes.</summary>
    internal static int SizeMax(int count, int pageSize) => HeadBytes + (count * (sizeof(uint) + pageSize));

    /// <summary>Encodes pages.</summary>
    /// <param name="numbers">Their numbers.</param>
    /// <param name="pages">The pages, one behind the other.</param>
    /// <param name="to">Room for <see cref="SizeMax"/>.</param>
    /// <returns>How many bytes were written.</returns>
    internal static int Write(ReadOnlySpan<uint> numbers, ReadOnlySpan<byte> pages, Span<byte> to)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, numbers.Length);
        int at = HeadBytes;
        foreach (uint number in numbers)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(to[at..], number);
            at += sizeof(uint);
        }

        // No room for more than they have now: then they stay as they are.
        Span<byte> rest = to.Slice(at, pages.Length);
        bool isFew = pages.Length <= SnappyBytesMax;
        bool fits = isFew
            ? Snappy.TryCompress(pages, rest, out int written)
            : BrotliEncoder.TryCompress(pages, rest, out written, Quality, WindowBits);
        if (fits && written < pages.Length)
        {
            to[4] = (byte)(isFew ? PagePacking.Snappy : PagePacking.Brotli);
            return at + written;
        }

        to[4] = (byte)PagePacking.None;
        pages.CopyTo(rest);
        return at + pages.Length;
    }

    /// <summary>Takes a set from bytes that end with it; null if they are none.</summary>
    internal static PageSet? TryRead(ReadOnlyMemory<byte> from)
    {
        if (from.Length < HeadBytes)
        {
            return null;
        }

        int count = BinaryPrimitives.ReadInt32LittleEndian(from.Span);
        long end = HeadBytes + ((long)count * sizeof(uint));
        return count < 0 || end > from.Length || from.Span[4] > (byte)PagePacking.Snappy
            ? null
            : new PageSet(from[HeadBytes..(int)end], from[(int)end..], (PagePacking)from.Span[4]);
    }

    /// <summary>Unpacks the pages.</summary>
    /// <param name="to">As long as they are.</param>
    /// <returns>False if they are longer or shorter than that, or no pages at all.</returns>
    internal bool TryUnpack(Span<byte> to) => Packing switch
    {
        PagePacking.Brotli => BrotliDecoder.TryDecompress(Pages.Span, to, out int written) && written == to.Length,
        PagePacking.Snappy => TryUnpackSnappy(to),
        _ => Pages.Length == to.Length && Pages.Span.TryCopyTo(to),
    };

    private bool TryUnpackSnappy(Span<byte> to)
    {
        try
        {
            // The library takes as much memory as the bytes say that they need.
            return Snappy.GetUncompressedLength(Pages.Span) == to.Length
                && Snappy.TryDecompress(Pages.Span, to, out int written) && written == to.Length;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
