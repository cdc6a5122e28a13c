using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Run.Files.Tests;

/// <summary>Builds the commands of an application's transactions, valid or invalid.</summary>
internal static class Transaction
{
    internal const int PageSize = 512;

    /// <summary>Returns a page with random content.</summary>
    internal static byte[] DrawPage(SeededRandom random)
    {
        // Half of the page is compressible, as in most databases.
        byte[] page = new byte[PageSize];
        page.AsSpan(0, PageSize / 2).Fill((byte)random.Next(0, 255));
        for (int at = PageSize / 2; at < PageSize; at += sizeof(ulong))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(at), random.NextUInt64());
        }

        return page;
    }

    /// <summary>Returns a first page whose header holds the database size.</summary>
    internal static byte[] DrawFirstPage(SeededRandom random, uint size)
    {
        byte[] page = DrawPage(random);
        "SQLite format 3\0"u8.CopyTo(page);
        BinaryPrimitives.WriteUInt16BigEndian(page.AsSpan(16), PageSize);
        BinaryPrimitives.WriteUInt32BigEndian(page.AsSpan(28), size);
        return page;
    }

    internal static byte[] Encode(
        PageCommandKind kind,
        ulong run,
        string database,
        ulong number,
        int part,
        uint size,
        (uint Number, byte[] Page)[] pages,
        int pageSize = PageSize
    )
    {
        int head = PageCommand.HeadSize(database);
        byte[] bytes = new byte[head + PageSet.SizeMax(pages.Length, pageSize)];
        new PageCommand(kind, run, database, number, part, pageSize, size, default).WriteHead(bytes);
        uint[] numbers = [.. pages.Select(static page => page.Number)];
        byte[] all = [.. pages.SelectMany(static page => page.Page)];
        return bytes[..(head + PageSet.Write(numbers, all, bytes.AsSpan(head)))];
    }
}
