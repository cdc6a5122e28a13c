using System.Buffers.Binary;

namespace Graft.Swarm;

/// <summary>
/// Expands the SQLite model's pages, each represented by one number, into full pages. A page that can't be derived from
/// a single number is torn.
/// </summary>
internal static class ModelPage
{
    internal const int Size = 512;

    private const int PageSizeAt = 16;
    private const int PagesAt = 28;

    // After SQLite's file header on the first page.
    private const int ContentAt = 104;
    private const int ContentEnd = 360;

    /// <summary>Writes a page.</summary>
    /// <param name="number">The 1-based page number.</param>
    /// <param name="content">The page's content in the model; zero for a page that was never written.</param>
    /// <param name="pages">The database size in pages, which is stored on the first page.</param>
    /// <param name="to">The destination buffer.</param>
    internal static void Write(uint number, ulong content, uint pages, Span<byte> to)
    {
        to.Clear();
        if (content == 0)
        {
            return;
        }

        // Add enough incompressible bytes that a transaction often spans several log entries.
        for (int at = ContentAt; at < ContentEnd; at += sizeof(ulong))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(to[at..], content);
            content = unchecked((content * 6364136223846793005) + 1442695040888963407);
        }

        if (number == 1)
        {
            "SQLite format 3\0"u8.CopyTo(to);
            BinaryPrimitives.WriteUInt16BigEndian(to[PageSizeAt..], Size);
            BinaryPrimitives.WriteUInt32BigEndian(to[PagesAt..], pages);
        }
    }

    /// <summary>Reads a page's content and verifies that the page is intact.</summary>
    internal static ulong Read(uint number, uint pages, ReadOnlySpan<byte> from)
    {
        ulong content = BinaryPrimitives.ReadUInt64LittleEndian(from[ContentAt..]);
        Span<byte> whole = stackalloc byte[Size];
        Write(number, content, pages, whole);
        ModelCheck.True(whole.SequenceEqual(from), $"page {number} of {pages} must be a page that SQLite wrote");
        return content;
    }

    /// <summary>Returns all pages as the bytes of a file.</summary>
    internal static byte[] WriteFile(ReadOnlySpan<ulong> contents)
    {
        byte[] file = new byte[contents.Length * Size];
        for (int place = 0; place < contents.Length; place++)
        {
            Write((uint)place + 1, contents[place], (uint)contents.Length, file.AsSpan(place * Size, Size));
        }

        return file;
    }
}
