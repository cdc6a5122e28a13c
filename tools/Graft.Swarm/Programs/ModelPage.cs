using System.Buffers.Binary;

namespace Graft.Swarm;

/// <summary>Expands a number into a database page.</summary>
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
}
