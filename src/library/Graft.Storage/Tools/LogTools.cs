using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Inspects the log in a data directory. The methods don't modify or lock the directory, and don't increment the
/// incarnation. <c>graft log</c> and <c>graft doctor --data</c> print the results.
/// </summary>
/// <remarks>
/// <para>
/// These methods use the recovery code, so they show what the next start would find. Rules such as R5 are defined in
/// docs/internals/storage-format.md, section 3.
/// </para>
/// <para>
/// Stop the node first. The tools can't detect whether the directory is in use, and may report a log that is being
/// written as torn.
/// </para>
/// <para>
/// If <c>identity</c> can't be read, the salt is derived from the first record of each segment. A node refuses to start
/// on such a directory.
/// </para>
/// </remarks>
internal static class LogTools
{
    private const string Directory = "log";
    private const int IdentitySlot = 4096;
    private const int IdentityBytes = 64;

    /// <summary>Returns the directory's cluster, node, number of starts and last lock holder.</summary>
    /// <exception cref="DiskException">A file could not be opened.</exception>
    public static DirectoryListing Describe(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        string? holder = disk.FileExists("lock") ? Encoding.UTF8.GetString(Start(disk, "lock", 512)) : null;
        if (holder is not null)
        {
            holder = string.Concat(holder.Select(each => char.IsControl(each) ? ' ' : each)).Trim();
        }

        if (!disk.FileExists("identity"))
        {
            return new DirectoryListing(
                null,
                null,
                0,
                0,
                "missing: a node can't start on an existing log without this file",
                holder
            );
        }

        List<byte[]> slots = ReadSlots(disk, out DiskException? unreadable);
        if (slots.Count == 0)
        {
            return new DirectoryListing(
                null,
                null,
                0,
                0,
                "damaged in both copies: a node can't start on this directory",
                holder
            )
            {
                Unreadable = unreadable,
            };
        }

        byte[] newest = slots.MaxBy(slot => BinaryPrimitives.ReadUInt64LittleEndian(slot.AsSpan(48)))!;
        return new DirectoryListing(
            new ClusterId(BinaryPrimitives.ReadUInt64LittleEndian(newest.AsSpan(16))),
            new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(newest.AsSpan(24))),
            BinaryPrimitives.ReadUInt32LittleEndian(newest.AsSpan(12)),
            BinaryPrimitives.ReadUInt64LittleEndian(newest.AsSpan(40)),
            slots.Count == 2 ? DirectoryListing.Intact : "damaged in one of two copies",
            holder
        )
        {
            Salt = BinaryPrimitives.ReadUInt64LittleEndian(newest.AsSpan(32)),
        };
    }

    /// <summary>Lists the files of the log, in name order.</summary>
    /// <exception cref="StorageRefusedException">
    /// A segment belongs to a different node than the rest, or has a newer format.
    /// </exception>
    /// <exception cref="DiskException">A file could not be opened.</exception>
    public static IReadOnlyList<SegmentListing> List(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ulong[] needed;
        using (var reading = new LogReading(disk, Directory, Describe(disk)))
        {
            needed = [.. reading.Recovery.Needed.Select(segment => segment.Number)];
        }

        var listings = new List<SegmentListing>();
        var walk = new LogWalk(disk, Directory, DirectorySalt.Of(disk, Directory, Describe(disk), out _));
        foreach (string name in disk.ListFiles(Directory))
        {
            if (Segment.TryParse(name, out ulong number))
            {
                listings.Add(ListOne(disk, walk, name, number, needed.Contains(number)));
            }
            else if (SparePool.IsSpare(name))
            {
                using IDiskFile file = disk.Open($"{Directory}/{name}", DiskAccess.Read);
                listings.Add(
                    new SegmentListing(name, null, file.Length, "header not checked", IsNeeded: false, 0, 0, 0, 0, [])
                );
            }
        }

        return listings;
    }

    /// <summary>
    /// Enumerates the records of all segments as stored on disk, including superseded and invalid ones.
    /// </summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="group">The group to filter by, or null for all.</param>
    /// <param name="first">With <paramref name="group"/>, the lowest index to include.</param>
    /// <param name="last">With <paramref name="group"/>, the highest index to include.</param>
    /// <returns>A lazy sequence. Exceptions are thrown during enumeration.</returns>
    /// <exception cref="DiskException">A segment could not be opened.</exception>
    public static IEnumerable<LogRecord> Dump(
        IDisk disk,
        GroupId? group = null,
        LogIndex? first = null,
        LogIndex? last = null
    )
    {
        ArgumentNullException.ThrowIfNull(disk);
        return Walk();

        IEnumerable<LogRecord> Walk()
        {
            var walk = new LogWalk(disk, Directory, DirectorySalt.Of(disk, Directory, Describe(disk), out _));
            foreach (string name in disk.ListFiles(Directory))
            {
                foreach (LogRecord record in Segment.TryParse(name, out ulong number) ? walk.Records(number) : [])
                {
                    // An unreadable range may belong to any group.
                    bool isIncluded =
                        group is null
                        || record.Kind == "unreadable"
                        || (
                            record.Group == group
                            && (first is null || record.Id.Index >= first)
                            && (last is null || record.Id.Index <= last)
                        );
                    if (isIncluded)
                    {
                        yield return record;
                    }
                }
            }
        }
    }

    /// <summary>Reads the whole log as a starting node would, and reports the result.</summary>
    /// <exception cref="StorageRefusedException">
    /// A segment belongs to a different node than the rest, or has a newer format.
    /// </exception>
    /// <exception cref="DiskException">A file could not be opened.</exception>
    public static LogVerdict Verify(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        using var reading = new LogReading(disk, Directory, Describe(disk));
        LogRecovery recovery = reading.Recovery;

        // A loss that an earlier start recorded counts until the node has recovered the entries.
        LogState state =
            recovery.Scan.IsDamaged || recovery.Groups.Any(group => group.Log.Lost is not null) ? LogState.Damaged
            : recovery.Scan.IsTorn ? LogState.Torn
            : LogState.Sound;
        var walk = new LogWalk(disk, Directory, DirectorySalt.Of(disk, Directory, Describe(disk), out _));
        long records = 0;
        LogRecord? firstBad = null;
        ulong highestBatch = 0;
        foreach ((ulong number, _, _) in recovery.Needed)
        {
            foreach (LogRecord record in walk.Records(number))
            {
                records += record.Kind == "unreadable" ? 0 : 1;
                firstBad ??= record.IsSound ? null : record;
                highestBatch = Math.Max(highestBatch, record.Batch);
            }
        }

        ImmutableArray<RecoveredGroup> groups = [.. recovery.Groups.Select(group => group.ToResult())];
        string explanation =
            state == LogState.Sound ? "" : Explain(state, firstBad, highestBatch, groups, recovery.Notes);
        return new LogVerdict(
            state,
            explanation,
            groups,
            [.. recovery.Notes],
            recovery.Needed.Count,
            records,
            recovery.Scan.BytesScanned
        );
    }

    /// <summary>Enumerates a group's stored entries in order, verifying each.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="group">The group.</param>
    /// <param name="first">The first index.</param>
    /// <param name="last">The last index.</param>
    /// <exception cref="LogDamagedException">
    /// An entry is missing or corrupt. The entries before it have been returned.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// A segment belongs to a different node than the rest, or has a newer format.
    /// </exception>
    /// <exception cref="DiskException">A file could not be opened.</exception>
    public static IEnumerable<StoredEntry> Export(IDisk disk, GroupId group, LogIndex first, LogIndex last)
    {
        ArgumentNullException.ThrowIfNull(disk);
        return Entries();

        IEnumerable<StoredEntry> Entries()
        {
            using var reading = new LogReading(disk, Directory, Describe(disk));
            for (LogIndex index = first; index <= last; index = index.Next)
            {
                yield return reading.Entry(group, index);
            }
        }
    }

    private static SegmentListing ListOne(IDisk disk, LogWalk walk, string name, ulong number, bool isNeeded)
    {
        var entries = new SortedDictionary<GroupId, (LogIndex First, LogIndex Last)>();
        LogRecord? first = null;
        LogRecord? last = null;
        foreach (LogRecord record in walk.Records(number))
        {
            first ??= record.Sequence > 0 ? record : null;
            last = record.Sequence > 0 ? record : last;
            if (record is { IsEntry: true, Group: { } group })
            {
                (LogIndex low, LogIndex high) = entries.TryGetValue(group, out (LogIndex First, LogIndex Last) seen)
                    ? seen
                    : (record.Id.Index, record.Id.Index);
                entries[group] = (LogIndex.Min(low, record.Id.Index), LogIndex.Max(high, record.Id.Index));
            }
        }

        using IDiskFile file = disk.Open($"{Directory}/{name}", DiskAccess.Read);
        byte[] block = Start(disk, $"{Directory}/{name}", 64);
        string header =
            !SegmentHeader.TryRead(block, out SegmentHeader read) ? "header corrupt"
            : read.Number != number ? $"header belongs to segment {read.Number:x16}"
            : $"node {read.Node}, cluster {read.Cluster}, format {read.Version}";
        return new SegmentListing(
            name,
            number,
            file.Length,
            header,
            isNeeded,
            first?.Sequence ?? 0,
            last?.Sequence ?? 0,
            first?.Batch ?? 0,
            last?.Batch ?? 0,
            [.. entries.Select(each => (each.Key, each.Value.First, each.Value.Last))]
        );
    }

    private static string Explain(
        LogState state,
        LogRecord? bad,
        ulong highestBatch,
        ImmutableArray<RecoveredGroup> groups,
        List<string> notes
    )
    {
        var text = new StringBuilder();
        if (bad is not null)
        {
            text.Append(CultureInfo.InvariantCulture, $"{Directory}/{bad.Segment} at byte {bad.Offset}: {bad.Fault}. ");
            if (bad.Sequence > 0)
            {
                text.Append(
                    $"This is record {bad.Sequence} of batch {bad.Batch} "
                        + $"({bad.Kind}{(bad.Group is { } of ? $" of {of} at {bad.Id}" : "")}). "
                        + (
                            bad.Batch < highestBatch
                                ? $"Batch {highestBatch} was written later, so the record had been durable. "
                                : "No later batch was found. "
                        )
                );
            }
            else
            {
                text.Append(CultureInfo.InvariantCulture, $"The next {bad.Length} bytes contain no valid records. ");
            }
        }
        else if (notes.Count > 0)
        {
            text.Append(notes[0]).Append(' ');
        }

        if (state == LogState.Torn)
        {
            return text.Append(
                    "This is a torn write, caused by a crash in the middle of a write (R6). No acknowledged data "
                        + "was lost, and the batch is dropped at the next start. You can start the node."
                )
                .ToString();
        }

        RecoveredGroup[] lost = [.. groups.Where(group => group.Lost is not null)];
        text.Append(lost.Length == 0 ? "No group lost any entries. " : "");
        foreach (RecoveredGroup group in lost)
        {
            text.Append(
                    CultureInfo.InvariantCulture,
                    $"{group.Id} still has entries up to {group.Last}, but this node may have acknowledged "
                )
                .Append(
                    group.Lost!.HighestAcknowledged is { } mark
                        ? $"entries up to {mark}. "
                        : "an unknown number of later entries. "
                );
        }

        return text.Append(
                "Back up the data directory first. If the other nodes are healthy, start this node: its voting is "
                    + "restricted until it recovers any lost entries from the leader. "
                    + "Replace the disk if this happens again."
            )
            .ToString();
    }

    private static bool IsSlot(byte[] slot) =>
        slot.AsSpan(0, 8).SequenceEqual("GRAFTID1"u8)
        && BinaryPrimitives.ReadUInt32LittleEndian(slot.AsSpan(60)) == Crc32C.Of(slot.AsSpan(0, 60));

    // Read the two copies of the identity separately, so that a bad sector loses only one.
    private static List<byte[]> ReadSlots(IDisk disk, out DiskException? failure)
    {
        failure = null;
        List<byte[]> slots = [];
        using IDiskFile file = disk.Open("identity", DiskAccess.Read);
        foreach (int at in (ReadOnlySpan<int>)[0, IdentitySlot])
        {
            byte[] slot = new byte[IdentityBytes];
            try
            {
                if (file.TryReadFully(slot, at) && IsSlot(slot))
                {
                    slots.Add(slot);
                }
            }
            catch (DiskException exception) when (exception.Error == DiskError.Failed)
            {
                failure = exception;
            }
        }

        return slots;
    }

    private static byte[] Start(IDisk disk, string path, int maxBytes)
    {
        using IDiskFile file = disk.Open(path, DiskAccess.Read);
        byte[] bytes = new byte[Math.Min(maxBytes, file.Length)];
        try
        {
            file.TryReadFully(bytes, 0);
        }
        catch (DiskException exception) when (exception.Error == DiskError.Failed)
        {
            // Treat unreadable data as missing, as recovery does.
            bytes = [];
        }

        return bytes;
    }
}
