using System.Buffers.Binary;

namespace Graft.Run.Files;

/// <summary>
/// Parses the SQLite database header on the first page (https://sqlite.org/fileformat.html, section 1.3).
/// </summary>
internal static class FirstPage
{
    internal const int PageSizeMin = 512;
    internal const int PageSizeMax = 65536;

    private const int PageSizeAt = 16;
    private const int SizeAt = 28;

    internal static ReadOnlySpan<byte> Magic => "SQLite format 3\0"u8;

    internal static bool IsPageSize(int bytes) => bytes is >= PageSizeMin and <= PageSizeMax && int.IsPow2(bytes);

    /// <summary>
    /// Returns the database size in pages from the header, or null if this is not the first page of a database with
    /// this page size.
    /// </summary>
    internal static uint? ReadSize(ReadOnlySpan<byte> page)
    {
        // The largest page size does not fit in two bytes and is stored as 1.
        int storedPageSize = BinaryPrimitives.ReadUInt16BigEndian(page[PageSizeAt..]);
        return page.StartsWith(Magic) && (storedPageSize == 1 ? PageSizeMax : storedPageSize) == page.Length
            ? BinaryPrimitives.ReadUInt32BigEndian(page[SizeAt..])
            : null;
    }
}
