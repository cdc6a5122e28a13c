using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Recovers a log from disk, deciding which records are valid (docs/internals/storage-format.md, sections 3 and 4).
/// </summary>
internal sealed class LogRecovery
{
    private readonly SegmentFiles _files;
    private readonly LogEnd _end;
    private readonly RecoveredGroups _groups;

    internal LogRecovery(
        IDisk disk,
        string directory,
        LogOptions options,
        ulong salt,
        Func<GroupId, GroupLog> groupOf,
        Action<GroupId> forget,
        DiskAccess access = DiskAccess.ReadWrite
    )
    {
        _files = new SegmentFiles(disk, directory, options, salt, access);
        _end = new LogEnd(_files);
        _groups = new RecoveredGroups(groupOf, forget);
        Scan = new LogScan(_files, _end, _groups, Notes);
    }

    /// <summary>The result of scanning the records, including whether any are missing.</summary>
    internal LogScan Scan { get; }

    /// <summary>
    /// Whether the only evidence that a batch was durable, and is therefore corrupt rather than torn, is in an
    /// otherwise unneeded segment.
    /// </summary>
    internal bool IsProvenBehindEnd => _end.IsProvenBehindEnd;

    /// <summary>The highest segment number in use.</summary>
    internal ulong HighestNumber { get; private set; }

    /// <summary>The segments that are needed, in order; the last is the log's end.</summary>
    internal List<(ulong Number, string Path, IDiskFile File)> Needed { get; } = [];

    /// <summary>Segment files that are no longer needed.</summary>
    internal List<(ulong Number, string Path)> Unneeded { get; } = [];

    /// <summary>Segment files that once held data but whose contents can't be determined.</summary>
    internal List<string> Suspicious { get; } = [];

    internal List<string> Notes { get; } = [];

    internal IReadOnlyCollection<GroupRecovery> Groups => _groups.All;

    /// <summary>Whether part of a segment was unreadable.</summary>
    internal bool HasBadSectors(ulong segment) => _files.HasBadSectors(segment);

    /// <summary>Reads the whole log.</summary>
    /// <param name="newestNoted">The newest segment that is known to have had a durable batch.</param>
    /// <returns>The groups that have lost entries.</returns>
    internal List<GroupLog> Run(ulong newestNoted)
    {
        SortedDictionary<ulong, IDiskFile> files = _files.OpenAll();
        HighestNumber = Math.Max(files.Count > 0 ? files.Keys.Last() : 0, newestNoted);
        List<ulong> end = _end.Find(files, out SortedDictionary<ulong, ulong> named);
        ulong newest = end.Count == 0 ? 0 : end[^1];
        Sort(files, number => named.ContainsKey(number) || end.Contains(number));

        // Report only needed segments. A mismatched header is normal in a recycled segment file whose rename was undone
        // by a crash.
        Notes.AddRange(
            Needed
                .Where(segment => _files.IsHeaderDamaged(segment.Number))
                .Select(static segment =>
                    $"The header of segment {Segment.NameOf(segment.Number)} is corrupt. "
                    + "The records are validated against the segment number "
                    + "in the file name instead."
                )
        );
        Scan.ReadEnd(Needed.FindAll(segment => end.Contains(segment.Number)));
        foreach ((ulong number, _, IDiskFile file) in Needed.Where(segment => segment.Number != newest))
        {
            // Include the earlier segments at the end too: a later segment's Runs record resets the index, so their
            // entries must be located again even though they were scanned.
            Scan.ReadOlder(number, file, named.GetValueOrDefault(number));
        }

        foreach (ulong missing in named.Keys.Where(number => !files.ContainsKey(number)))
        {
            Scan.ReportMissing($"Segment {Segment.NameOf(missing)} is missing.");
        }

        if (newestNoted > newest)
        {
            Scan.ReportLostEnd(newestNoted);
        }

        // Keep segments with unknown contents for inspection. A segment that was merely never completed doesn't count:
        // such a segment is the newest file, and is not recorded in the identity file.
        Suspicious.AddRange(Unneeded.Where(IsSuspicious).Select(segment => segment.Path));
        Unneeded.RemoveAll(IsSuspicious);

        if (Scan.IsEndUnknown)
        {
            Scan.SkipUsedNumbers(Math.Max(newest, newestNoted));
        }

        return Scan.Finish();

        bool IsSuspicious((ulong Number, string) segment) =>
            segment.Number > newest ? newestNoted > newest : end.Count > 0 && segment.Number > end[0];
    }

    private void Sort(SortedDictionary<ulong, IDiskFile> files, Predicate<ulong> isNeeded)
    {
        foreach ((ulong number, IDiskFile file) in files)
        {
            if (isNeeded(number))
            {
                Needed.Add((number, _files.PathOf(number), file));
                continue;
            }

            if (!_files.IsLoaded(number))
            {
                // Check for bad sectors. This file may be reused for a new segment, and bad sectors there would look
                // like corruption of new records.
                _files.Load(number, file);
            }

            file.Dispose();
            Unneeded.Add((number, _files.PathOf(number)));
        }
    }
}
