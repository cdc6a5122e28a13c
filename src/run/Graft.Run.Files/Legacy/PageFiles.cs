using System.Globalization;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Names, opens and cleans up the journals and database files of this node's copy.</summary>
/// <param name="disk">The disk, rooted at the copy's directory.</param>
internal sealed class PageFiles(IDisk disk)
{
    private const string JournalPrefix = "journal-";
    private const string DatabasePrefix = "pages-";
    private const string DatabaseSuffix = ".db";
    private const string Suffix = ".bin";
    private const string PartsName = "parts.bin";

    internal IDisk Disk => disk;

    /// <summary>Returns the journal numbers, newest first.</summary>
    internal List<ulong> ListJournals()
    {
        var numbers = new List<ulong>();
        foreach (string name in disk.ListFiles(string.Empty))
        {
            if (
                name.StartsWith(JournalPrefix, StringComparison.Ordinal)
                && name.EndsWith(Suffix, StringComparison.Ordinal)
                && ulong.TryParse(
                    name.AsSpan(JournalPrefix.Length, name.Length - JournalPrefix.Length - Suffix.Length),
                    NumberStyles.HexNumber,
                    CultureInfo.InvariantCulture,
                    out ulong number
                )
            )
            {
                numbers.Add(number);
            }
        }

        numbers.Sort();
        numbers.Reverse();
        return numbers;
    }

    internal IDiskFile CreateJournal(ulong number) => disk.Open(NameOf(number), DiskAccess.Create);

    internal IDiskFile OpenJournal(ulong number) => disk.Open(NameOf(number), DiskAccess.ReadWrite);

    internal IDiskFile ReadJournal(ulong number) => disk.Open(NameOf(number), DiskAccess.Read);

    internal bool HasJournal(ulong number) => disk.FileExists(NameOf(number));

    internal void DeleteJournal(ulong number) => disk.Delete(NameOf(number));

    /// <summary>Creates the file for the incomplete transactions in a snapshot.</summary>
    internal IDiskFile CreateParts()
    {
        DeleteParts();
        return disk.Open(PartsName, DiskAccess.Create);
    }

    internal IDiskFile OpenParts() => disk.Open(PartsName, DiskAccess.Read);

    internal void DeleteParts()
    {
        disk.DeleteIfExists(PartsName);
    }

    internal void FlushNames() => disk.FlushDirectory(string.Empty);

    /// <summary>Returns the name of a database's file.</summary>
    internal static string NameOf(ulong generation, PageDatabase database) =>
        string.Create(CultureInfo.InvariantCulture, $"{PrefixOf(generation)}{database.Id}{DatabaseSuffix}");

    /// <summary>Opens a database's file, or returns null if it does not exist yet.</summary>
    internal IDiskFile? TryOpen(ulong generation, PageDatabase database, DiskAccess access)
    {
        string name = NameOf(generation, database);
        return disk.FileExists(name) ? disk.Open(name, access) : null;
    }

    internal IDiskFile Create(ulong generation, PageDatabase database) =>
        disk.Open(NameOf(generation, database), DiskAccess.Create);

    /// <summary>Deletes the database files of all generations except the given one.</summary>
    internal void KeepGeneration(ulong generation)
    {
        foreach (string name in disk.ListFiles(string.Empty))
        {
            if (
                name.StartsWith(DatabasePrefix, StringComparison.Ordinal)
                && !name.StartsWith(PrefixOf(generation), StringComparison.Ordinal)
            )
            {
                disk.Delete(name);
            }
        }
    }

    /// <summary>Deletes all files, in an order that leaves a complete earlier state or none after a crash.</summary>
    internal void DeleteAll()
    {
        foreach (ulong number in ListJournals())
        {
            DeleteJournal(number);
            FlushNames();
        }

        KeepGeneration(0);
        DeleteParts();
    }

    private static string PrefixOf(ulong generation) =>
        string.Create(CultureInfo.InvariantCulture, $"{DatabasePrefix}{generation:x}-");

    private static string NameOf(ulong journal) =>
        string.Create(CultureInfo.InvariantCulture, $"{JournalPrefix}{journal:x16}{Suffix}");
}
