using System.Buffers.Binary;

namespace Graft.Run;

/// <summary>The page size and page count of a SQLite file (https://sqlite.org/fileformat.html, section 1.3).</summary>
internal readonly record struct DatabaseLayout(int PageSize, uint PageCount)
{
    private const int HeaderBytes = 100;
    private const int PageSizeOffset = 16;
    private const int ChangeCounterOffset = 24;
    private const int PageCountOffset = 28;
    private const int VersionValidForOffset = 92;

    /// <summary>Whether an item starts with SQLite's header.</summary>
    internal static bool IsDatabase(TreeItem item) =>
        item.Size >= HeaderBytes && item.Read(0, new byte[HeaderBytes]).Span.StartsWith("SQLite format 3\0"u8);

    /// <exception cref="InvalidDataException">The item is not a complete SQLite file.</exception>
    internal static DatabaseLayout Of(TreeItem item)
    {
        if (!IsDatabase(item))
        {
            throw new InvalidDataException($"the file for {item.Path} is not a SQLite database");
        }

        ReadOnlySpan<byte> header = item.Read(0, new byte[HeaderBytes]).Span;
        int pageSize = BinaryPrimitives.ReadUInt16BigEndian(header[PageSizeOffset..]) is var stored and not 1
            ? stored
            : 65536;
        if (pageSize < 512 || !int.IsPow2(pageSize))
        {
            throw new InvalidDataException($"the file for {item.Path} has an invalid page size, {pageSize}");
        }

        // SQLite trusts the header's page count only if the last writer maintained it.
        long inFile = item.Size / pageSize;
        long inHeader = BinaryPrimitives.ReadUInt32BigEndian(header[PageCountOffset..]);
        bool isMaintained = header.Slice(ChangeCounterOffset, 4).SequenceEqual(header.Slice(VersionValidForOffset, 4));
        long count = inHeader > 0 && isMaintained ? inHeader : inFile;
        return count is > 0 and < uint.MaxValue && count <= inFile
            ? new DatabaseLayout(pageSize, (uint)count)
            : throw new InvalidDataException($"the file for {item.Path} is truncated");
    }

    /// <summary>Writes the page count to the header, which the replicas check.</summary>
    internal void WriteTo(Span<byte> firstPage) =>
        BinaryPrimitives.WriteUInt32BigEndian(firstPage[PageCountOffset..], PageCount);
}
