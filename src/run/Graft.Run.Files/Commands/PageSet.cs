using System.Buffers.Binary;
using System.IO.Compression;
using Snappier;

namespace Graft.Run.Files;

/// <summary>
/// A set of whole pages with their numbers. They are compressed together, because the pages of one transaction tend to
/// be similar.
/// </summary>
/// <remarks>The encoding is: count, compression, page numbers, pages. See docs/internals/pages.md.</remarks>
/// <param name="Numbers">
/// The page numbers, four bytes each, little-endian, in the same order as the pages. If a number repeats, the later
/// page wins.
/// </param>
/// <param name="Pages">The pages, compressed according to <paramref name="Packing"/>.</param>
/// <param name="Packing">The compression.</param>
internal readonly record struct PageSet(ReadOnlyMemory<byte> Numbers, ReadOnlyMemory<byte> Pages, PagePacking Packing)
{
    internal const int HeadBytes = 5;

    // Favor speed. A higher quality adds more CPU time to a commit than it saves in network time.
    private const int Quality = 1;
    private const int WindowBits = 18;

    // Brotli compresses better but builds tables first, which for a few pages takes longer than writing them.
    private const int SnappyBytesMax = 32 << 10;

    internal int Count => Numbers.Length / sizeof(uint);

    /// <summary>Gets the page number at an index in the set.</summary>
    internal uint this[int index] => BinaryPrimitives.ReadUInt32LittleEndian(Numbers.Span[(index * sizeof(uint))..]);

    /// <summary>Returns the maximum encoded size of a set with the given page count and page size.</summary>
    internal static int SizeMax(int count, int pageSize) => HeadBytes + (count * (sizeof(uint) + pageSize));

    /// <summary>Encodes pages.</summary>
    /// <param name="numbers">The page numbers.</param>
    /// <param name="pages">The concatenated pages.</param>
    /// <param name="to">The destination, of at least <see cref="SizeMax"/> bytes.</param>
    /// <returns>The number of bytes written.</returns>
    internal static int Write(ReadOnlySpan<uint> numbers, ReadOnlySpan<byte> pages, Span<byte> to)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, numbers.Length);
        int at = HeadBytes;
        foreach (uint number in numbers)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(to[at..], number);
            at += sizeof(uint);
        }

        // Limit the output to the input's size. If the compressed form does not fit, store the pages uncompressed.
        Span<byte> rest = to.Slice(at, pages.Length);
        bool useSnappy = pages.Length <= SnappyBytesMax;
        bool fits = useSnappy
            ? Snappy.TryCompress(pages, rest, out int written)
            : BrotliEncoder.TryCompress(pages, rest, out written, Quality, WindowBits);
        if (fits && written < pages.Length)
        {
            to[4] = (byte)(useSnappy ? PagePacking.Snappy : PagePacking.Brotli);
            return at + written;
        }

        to[4] = (byte)PagePacking.None;
        pages.CopyTo(rest);
        return at + pages.Length;
    }

    /// <summary>Parses a set that extends to the end of the buffer. Returns null if the bytes are malformed.</summary>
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

    /// <summary>Decompresses the pages.</summary>
    /// <param name="to">The destination, of exactly the uncompressed size.</param>
    /// <returns>False if the data is corrupt or has a different size.</returns>
    internal bool TryUnpack(Span<byte> to) =>
        Packing switch
        {
            PagePacking.Brotli => BrotliDecoder.TryDecompress(Pages.Span, to, out int written) && written == to.Length,
            PagePacking.Snappy => TryUnpackSnappy(to),
            _ => Pages.Length == to.Length && Pages.Span.TryCopyTo(to),
        };

    private bool TryUnpackSnappy(Span<byte> to)
    {
        try
        {
            // Check the length first, because the library allocates as much memory as the input claims to need.
            return Snappy.GetUncompressedLength(Pages.Span) == to.Length
                && Snappy.TryDecompress(Pages.Span, to, out int written)
                && written == to.Length;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
