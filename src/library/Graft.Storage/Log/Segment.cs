namespace Graft.Storage;

/// <summary>An open segment file and its count of live entries.</summary>
internal sealed class Segment(ulong number, string path, IDiskFile file, long size)
{
    /// <summary>
    /// An upper bound on the records, and so the batches, in one segment: a segment has at most 1 GiB, and a record at
    /// least 64 bytes.
    /// </summary>
    internal const ulong MostRecords = 1UL << 24;

    internal ulong Number => number;

    internal string Path => path;

    internal IDiskFile File => file;

    internal long Size => size;

    /// <summary>The sequence number of the last valid record, once the segment is no longer the active one.</summary>
    internal ulong LastSequence { get; set; }

    /// <summary>The number of entries ever written to the segment, as far as this process knows.</summary>
    internal long Entries { get; set; }

    /// <summary>The number of entries that have not been truncated, compacted or moved.</summary>
    internal long LiveEntries { get; set; }

    /// <summary>The size of the entry records. For a segment started by an earlier process, an upper bound.</summary>
    internal long EntryBytes { get; set; }

    /// <summary>The batch whose fsync makes the segment's retirement durable; zero while it is in use.</summary>
    internal ulong RetiredBy { get; set; }

    /// <summary>
    /// The number of reads in progress. If the segment is retired meanwhile, the last reader closes the file.
    /// </summary>
    internal int Readers { get; set; }

    internal bool IsGone { get; set; }

    /// <summary>
    /// Whether part of the file was unreadable. Such a file is not reused as a spare, because unreadable sectors at the
    /// log's end count as corruption.
    /// </summary>
    internal bool HasBadSectors { get; set; }

    internal void AddEntry(long extent)
    {
        LiveEntries++;
        Entries++;
        EntryBytes += extent;
    }

    internal static string NameOf(ulong number) => $"{number:x16}.log";

    internal static bool TryParse(string name, out ulong number)
    {
        number = 0;
        return name.Length == 20
            && name.EndsWith(".log", StringComparison.Ordinal)
            && ulong.TryParse(
                name.AsSpan(0, 16),
                System.Globalization.NumberStyles.AllowHexSpecifier,
                System.Globalization.CultureInfo.InvariantCulture,
                out number
            )
            && NameOf(number) == name
            && number is > 0 and < RecordHeader.NumberLimit;
    }
}
