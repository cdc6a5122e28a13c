using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>
/// The header of a database whose pages are replicated (https://sqlite.org/fileformat.html#the_database_header).
/// </summary>
internal static class DatabaseHeader
{
    /// <summary>The change counter in every stored header. Each connection is shown its own counter instead.</summary>
    internal const uint StoredChangeCounter = 1;

    private const int PageSizeOffset = 16;
    private const int WriteVersionOffset = 18;
    private const int ReadVersionOffset = 19;
    private const int ChangeCounterOffset = 24;
    private const int PageCountOffset = 28;
    private const int LargestRootOffset = 52;
    private const int IncrementalVacuumOffset = 64;
    private const int VersionValidForOffset = 92;
    private const byte RollbackJournalVersion = 1;
    private const byte WalVersion = 2;

    /// <summary>
    /// Converts the first page of a complete SQLite file to the stored form: rollback journal format, a valid page
    /// count and a constant change counter.
    /// </summary>
    /// <inheritdoc cref="Check" path="/exception"/>
    internal static void Normalize(Span<byte> firstPage, uint pageCount)
    {
        firstPage[WriteVersionOffset..(ReadVersionOffset + 1)].Replace(WalVersion, RollbackJournalVersion);
        Check(firstPage);
        BinaryPrimitives.WriteUInt32BigEndian(firstPage[PageCountOffset..], pageCount);
        SetChangeCounter(firstPage, StoredChangeCounter);
    }

    /// <summary>Checks that connections on every node can use a file with this first page.</summary>
    /// <exception cref="InvalidDataException">
    /// The page is not a SQLite header, or has another page size, journal format or <c>auto_vacuum</c> setting.
    /// </exception>
    internal static void Check(ReadOnlySpan<byte> firstPage)
    {
        string? problem =
            firstPage.Length != FixedSettings.PageSize || !firstPage.StartsWith("SQLite format 3\0"u8)
                ? "the first page is not a SQLite header"
            : BinaryPrimitives.ReadUInt16BigEndian(firstPage[PageSizeOffset..]) != FixedSettings.PageSize
                ? "the page size is not 4096"
            : firstPage[WriteVersionOffset..(ReadVersionOffset + 1)].ContainsAnyExcept(RollbackJournalVersion)
                ? "the file format is not the rollback journal format"
            : Field(firstPage, LargestRootOffset) != 0 || Field(firstPage, IncrementalVacuumOffset) != 0
                ? "auto_vacuum is on"
            : null;
        if (problem is not null)
        {
            throw new InvalidDataException($"The pages of this database can't be replicated, because {problem}.");
        }
    }

    /// <summary>
    /// Returns the page count in the header; null if SQLite would ignore that count and use the file's length.
    /// </summary>
    internal static uint? ReadPageCount(ReadOnlySpan<byte> firstPage) =>
        Field(firstPage, PageCountOffset) is not 0 and var count
        && Field(firstPage, ChangeCounterOffset) == Field(firstPage, VersionValidForOffset)
            ? count
            : null;

    /// <summary>Sets the change counter, and the copy that marks the header's page count as valid.</summary>
    internal static void SetChangeCounter(Span<byte> firstPage, uint counter)
    {
        BinaryPrimitives.WriteUInt32BigEndian(firstPage[ChangeCounterOffset..], counter);
        BinaryPrimitives.WriteUInt32BigEndian(firstPage[VersionValidForOffset..], counter);
    }

    private static uint Field(ReadOnlySpan<byte> firstPage, int offset) =>
        BinaryPrimitives.ReadUInt32BigEndian(firstPage[offset..]);
}
