namespace Graft.Run.Files;

/// <summary>Keeps the staged files up to date, and reads as little of them as it can. Not thread-safe.</summary>
internal sealed class FileStager(SyncContext context, ChangeTracker tracker, EntryInodes inodes, BatchSender sender)
{
    // Up to this size a file is compared whenever a writer closes it, which finds writes through a memory mapping.
    private const int ComparedAtCloseMax = 16 << 20;

    private const string UnreportedCause =
        "A process closes the file after opening it for writing, and Graft sees no write. Keep the file open, or open "
        + "it read-only.";

    private static readonly (long From, long To) Everything = (0, long.MaxValue);
    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromMinutes(1);

    private readonly BlockComparer _comparer = new(context.Tree, sender);
    private Dictionary<(TreePath Root, ulong Inode), FileDraft> _byInode = [];

    // The ranges that each inode was written in since the last publication. The supervisor reports a range only once.
    private Dictionary<ulong, List<(long From, long To)>> _written = [];

    /// <summary>The source of written ranges, or null if whole files must be compared.</summary>
    internal IApplicationControl? Application { get; set; }

    /// <inheritdoc cref="BlockComparer.ReadBytes"/>
    internal long ReadBytes => _comparer.ReadBytes;

    internal CostlyFiles Costly { get; } = new(context.Time, 4L * context.SmallFileBytes);

    internal FileDraft? Find(TreePath path, ulong inode) => _byInode.GetValueOrDefault((path.Root, inode));

    internal FileDraft Add(TreePath path, in LocalStatus status, TreePath? origin)
    {
        var staged = new FileDraft(status.Inode, origin, context.Time.GetTimestamp())
        {
            ComparedAt = tracker.PublishedAt,
            ReadAt = tracker.PublishedAt,
        };
        if (
            origin is { } source
            && source.Root == path.Root
            && context.Tree.TryFind(source, out TreeEntry entry)
            && inodes.Matches(entry, status.Inode)
        )
        {
            // The local file system may store times less precisely than the tree.
            staged.IsPatched = !context.Manifest.IsCurrent(path, status, entry);
            staged.Stamp = (entry.Size, (staged.IsPatched ? entry.Attributes : status.Attributes).ModifiedNs);
        }

        return _byInode[(path.Root, status.Inode)] = staged;
    }

    /// <summary>Makes the next read of a dirty file compare a range.</summary>
    internal void AddWritten(ulong inode, IEnumerable<(long From, long To)> ranges)
    {
        _written.TryAdd(inode, []);
        _written[inode].AddRange(ranges);
    }

    /// <summary>Stages what may have changed in the file of a node, and returns the metadata to publish.</summary>
    internal async ValueTask<LocalStatus> UpdateAsync(
        FileDraft staged,
        TreePath path,
        ILocalFile file,
        Observation seen,
        CancellationToken cancellation
    )
    {
        LocalStatus status = staged.Node!.Status;
        bool isStampEqual = staged.Stamp == (status.Size, status.Attributes.ModifiedNs);
        bool isClosed = seen.Changes.ClosedAt > staged.ReadAt;
        bool mayBeMapped = isClosed && (!isStampEqual || (!staged.IsPatched && status.Size <= ComparedAtCloseMax));
        bool isUnknown =
            staged.Stamp is null
            || seen.Changes.ReplacedAt > staged.ComparedAt
            || (seen.IsScanned && (!isStampEqual || staged.IsPatched || tracker.IsRecent(status)));
        bool isWritten =
            seen.Changes.WrittenAt > staged.ReadAt || _written.GetValueOrDefault(staged.Inode)?.Count > staged.Ranges;

        // The supervisor learns of an outside process's writes to mapped memory only from the close.
        isWritten |= isClosed && staged.IsPatched;

        // The supervisor can miss an outside process, so a close triggers a check of the other contents. Sampling
        // precedes the request for ranges, which therefore include every tracked write that a sample has seen.
        long known = staged.Stamp?.Size ?? 0;
        staged.WasClosed |= isClosed;
        isUnknown |= isClosed && known <= context.SmallFileBytes;
        List<long> changed =
            isClosed && !isUnknown ? _comparer.ListChangedSamples(staged, file, Math.Min(known, status.Size)) : [];
        if (!isUnknown && !isWritten && !mayBeMapped && isStampEqual && changed.Count == 0)
        {
            return status;
        }

        // Comparing a small file takes less time than asking the supervisor.
        List<(long From, long To)> ranges = [Everything];
        string? cause = null;
        if (Application is { } application && status.Size > context.SmallFileBytes / 16)
        {
            (IReadOnlyList<(long From, long To)>? taken, cause) = await application.TakeWrittenAsync(
                file,
                cancellation
            );
            AddWritten(staged.Inode, taken ?? [Everything]);
            (ranges, status) = (_written[staged.Inode][staged.Ranges..], file.Stat());

            // Nothing took the ranges while the file was small, so they are stale.
            isUnknown |= known <= context.SmallFileBytes / 16;
            isUnknown |= !changed.TrueForAll(offset => OverlapsBlock(ranges, offset));
        }

        // Nothing reports writes through a mapping, or a truncation by an outside process.
        isUnknown |= ranges.Count == 0 && (status.Size < known || (status.Size == known && mayBeMapped));
        cause ??= ranges.Count == 0 && mayBeMapped ? UnreportedCause : null;
        ranges.Add(isUnknown ? Everything : (Math.Min(known, status.Size), long.MaxValue));
        (staged.Stamp, staged.ExpectedSince) = (null, null);
        (long readBytes, long stagedBytes) = (ReadBytes, sender.StagedBytes);
        long size = await _comparer.CompareAsync(staged, (path, file, status.Size), ranges, cancellation);
        Costly.Add(path, ReadBytes - readBytes, sender.StagedBytes - stagedBytes, cause);
        staged.Stamp = (size, status.Attributes.ModifiedNs);
        staged.Ranges = _written.GetValueOrDefault(staged.Inode)?.Count ?? 0;
        staged.IsPatched = !ranges.Contains(Everything);
        (staged.ReadAt, staged.ComparedAt) = (seen.Sequence, staged.IsPatched ? staged.ComparedAt : seen.Sequence);
        return status with { Size = size };
    }

    /// <summary>Stages a slice of a file that is about to be moved into a root.</summary>
    /// <returns>The offset of the next slice, or null if there is none.</returns>
    internal async ValueTask<long?> StageAheadAsync(
        TreePath target,
        ILocalFile file,
        long offset,
        CancellationToken cancellation
    )
    {
        LocalStatus status = file.Stat();
        FileDraft? staged = offset == 0 ? Add(target, status, origin: null) : Find(target, status.Inode);
        if (staged is null || (offset > 0 && staged.ExpectedSince is null))
        {
            return null;
        }

        offset = Math.Min(status.Size, file.SkipHoles(null, offset));
        long end = offset + (context.SmallFileBytes / 4);
        staged.ExpectedSince = context.Time.GetTimestamp();
        await _comparer.CompareAsync(staged, (target, file, status.Size), [(offset, end)], cancellation);
        await sender.FlushAsync();
        return end < status.Size ? end : null;
    }

    /// <summary>Forgets all files but those that are still expected to arrive, and returns their uploads.</summary>
    internal HashSet<ulong> EndDraft() => Retain(IsExpected);

    /// <summary>Forgets the files that have left the draft, and returns the uploads that are still needed.</summary>
    internal HashSet<ulong> Prune(TreeDraft draft)
    {
        HashSet<ulong> kept = Retain(staged => staged.Node is not null || IsExpected(staged));

        // Each hard link has its own upload, but only one of them is listed under the inode.
        kept.UnionWith(draft.Top.Walk().Select(static node => node.File?.Upload ?? 0));
        return kept;
    }

    /// <summary>Records that the tree has all ranges that were reported.</summary>
    internal void Confirm() => _written = [];

    /// <summary>Forgets all files, because their uploads are discarded.</summary>
    internal void Abort() => _byInode = [];

    private static bool OverlapsBlock(List<(long From, long To)> ranges, long offset) =>
        ranges.Exists(range => range.From < offset + TreeBatch.BlockBytes && range.To > offset);

    private bool IsExpected(FileDraft staged) =>
        staged.ExpectedSince is { } since && context.Time.GetElapsedTime(since) < ArrivalTimeout;

    private HashSet<ulong> Retain(Func<FileDraft, bool> isKept)
    {
        _byInode = _byInode.Where(each => isKept(each.Value)).ToDictionary();
        return [.. _byInode.Values.Select(static staged => staged.Upload)];
    }
}
