using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>The header of a SQLite main file (https://sqlite.org/fileformat.html, section 1.3).</summary>
/// <param name="PageSize">The page size, or 0 if the file has no valid header.</param>
/// <param name="Pages">The database size. The file itself may be longer.</param>
/// <param name="IsWal">Whether the database is in WAL mode.</param>
/// <param name="IsComplete">Whether the header is valid, and the file is long enough for the database size.</param>
internal readonly record struct DatabaseHeader(int PageSize, uint Pages, bool IsWal, bool IsComplete)
{
    internal const int Size = 100;

    private const int PagesAt = 28;

    internal static ReadOnlySpan<byte> Magic => "SQLite format 3\0"u8;

    internal static bool IsPageSize(int bytes) => bytes is >= 512 and <= 65536 && int.IsPow2(bytes);

    internal static DatabaseHeader Read(IDatabaseFiles files)
    {
        Span<byte> bytes = stackalloc byte[Size];
        files.Read(FileRole.Main, 0, bytes);
        return Parse(bytes, files.Length(FileRole.Main));
    }

    /// <param name="bytes">At least <see cref="Size"/> bytes.</param>
    /// <param name="length">The length of the file.</param>
    internal static DatabaseHeader Parse(ReadOnlySpan<byte> bytes, long length)
    {
        int stored = BinaryPrimitives.ReadUInt16BigEndian(bytes[16..]);
        int pageSize = stored == 1 ? 65536 : stored;
        if (!bytes.StartsWith(Magic) || !IsPageSize(pageSize))
        {
            return default;
        }

        // SQLite never writes the page with its lock bytes, which may be the last one.
        const long LockOffset = 0x40000000;
        long present = ((length + pageSize - 1) / pageSize) + (length == LockOffset ? 1 : 0);
        uint pages = HasSize(bytes) ? BinaryPrimitives.ReadUInt32BigEndian(bytes[PagesAt..]) : (uint)present;
        return new DatabaseHeader(pageSize, pages, IsWal: bytes[19] == 2, IsComplete: pages <= present);
    }

    /// <summary>
    /// Stores the database size in a first page that lacks a valid one, as SQLite before 3.7.0 wrote them. The nodes
    /// check each commit against that field, and SQLite ignores the field until it rewrites the page.
    /// </summary>
    internal static void SupplySize(Span<byte> firstPage, uint pages)
    {
        if (!HasSize(firstPage))
        {
            BinaryPrimitives.WriteUInt32BigEndian(firstPage[PagesAt..], pages);
        }
    }

    /// <summary>Returns the database size in a first page, but at most the size in a WAL's commit frame.</summary>
    internal static uint LimitSize(ReadOnlySpan<byte> firstPage, uint frameSize) =>
        HasSize(firstPage)
            ? Math.Min(frameSize, BinaryPrimitives.ReadUInt32BigEndian(firstPage[PagesAt..]))
            : frameSize;

    /// <summary>Returns an empty database in WAL mode, which consists of one page.</summary>
    internal static byte[] CreateEmpty()
    {
        byte[] page = new byte[4096];
        Magic.CopyTo(page);

        // The page size, the format versions, the reserved bytes and the payload fractions.
        ((ReadOnlySpan<byte>)[0x10, 0, 2, 2, 0, 64, 32, 32]).CopyTo(page.AsSpan(16));
        BinaryPrimitives.WriteUInt32BigEndian(page.AsSpan(PagesAt), 1);

        // The schema table is a leaf page without cells, whose content area starts at the end of the page.
        ((ReadOnlySpan<byte>)[13, 0, 0, 0, 0, 0x10, 0]).CopyTo(page.AsSpan(Size));
        return page;
    }

    // The size is valid only if the change counter equals the "version-valid-for" number.
    private static bool HasSize(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadUInt32BigEndian(bytes[PagesAt..]) != 0 && bytes[24..28].SequenceEqual(bytes[92..96]);
}
