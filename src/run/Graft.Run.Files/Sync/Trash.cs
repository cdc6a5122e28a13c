namespace Graft.Run.Files;

/// <summary>
/// Keeps deleted entries in a hidden root of the tree until they expire (docs/internals/directories.md).
/// </summary>
/// <remarks>
/// Everything that the next leader needs is in the tree. Only <see cref="IsExpiryDue"/>,
/// <see cref="KeepHeadroomAsync"/> and <see cref="FreeForCommandAsync"/> are thread-safe.
/// </remarks>
/// <param name="tree">This node's replica.</param>
/// <param name="run">The run that changes the trash.</param>
/// <param name="policy">The retention period and the bounds.</param>
/// <param name="time">The clock.</param>
internal sealed class Trash(ITreeReader tree, PageRun run, TrashPolicy policy, TimeProvider time)
{
    /// <summary>A wipe may have caused the deletions of this period before Graft noticed it.</summary>
    private static readonly TimeSpan WipePeriod = TimeSpan.FromMinutes(1);

    internal const string EntryLimitReason = "the limit on replicated files and directories is reached";

    private const string SpaceReason = "the cluster needs the space";

    // Databases that are named with --database can be created without a round.
    private const int SpareDatabases = 16;

    // A folder expires as a whole, so it gets no more entries once it has this share of the extra size. An expiry
    // frees the same share beyond the excess, so that it needn't list the folders after every deletion.
    private const int Parts = 10;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ExpiryDelayMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan WarningPause = TimeSpan.FromHours(1);

    private readonly TrashPeaks _peaks = new(tree, time, policy.Retention);

    // The newest folder of this run, and the amount that the run has added to it.
    private (TrashFolder Folder, TreeSize Size)? _newest;
    private ulong _index = run.Number;
    private long _retryAt = long.MinValue;
    private long _warnAt = long.MinValue;
    private long _countAt = long.MinValue;

    // The timestamp until which the run's latest deletion is recent. The trash may be off, or have expired the entry.
    private long _recentUntil = long.MinValue;

    /// <summary>
    /// Returns the number of bytes that the changed files are known to add, and that the cluster hasn't accepted yet.
    /// </summary>
    /// <remarks>
    /// Files are sent in many commands, each of which lacks little space. Without this number, files that can never
    /// fit would expire the whole trash step by step. Takes time in proportion to the number of changed files.
    /// </remarks>
    internal Func<long> CountUnstagedBytes { get; init; } = static () => 0;

    /// <summary>Whether <see cref="ExpireAsync"/> is needed.</summary>
    internal bool IsExpiryDue =>
        tree.OldestDeletion is { } oldest
        && time.GetTimestamp() >= Volatile.Read(ref _retryAt)
        && (time.GetUtcNow() - oldest - policy.Retention >= ExpiryDelay || FindExcess() is not (<= 0, <= 0));

    private TimeSpan ExpiryDelay =>
        TimeSpan.FromSeconds(1) + TimeSpan.FromTicks(Math.Min(policy.Retention.Ticks / Parts, ExpiryDelayMax.Ticks));

    /// <summary>Returns whether the application waits for the operator's decision about a wipe.</summary>
    /// <remarks>An interrupted restore of a backup sets the same flag, but marks the roots instead.</remarks>
    internal static bool AwaitsRestore(ITreeReader tree) =>
        tree.IsRestoring
        && tree.TryFind(TrashFolder.Parent, out TreeEntry folders)
        && folders.IsIncomplete
        && !tree.List(default).Any(static root => root.Entry.IsIncomplete);

    /// <summary>Returns the age of the oldest deletion in the trash, or null if there is none.</summary>
    internal static long? FindReachSeconds(ITreeReader tree, TimeProvider time) =>
        tree.OldestDeletion is { } oldest ? Math.Max(0, (long)(time.GetUtcNow() - oldest).TotalSeconds) : null;

    /// <summary>Plans the operations that set or clear <see cref="AwaitsRestore"/>.</summary>
    internal static PlannedOperation[] PlanAwaiting(bool awaits) =>
        [
            new(default, static batch => batch.TryAddDirectory(TreePath.Trash, default)),
            new(default, batch => batch.TryAddDirectory(TrashFolder.Parent, default, isIncomplete: awaits)),
            new(default, batch => batch.TryAddRestoring(awaits)),
        ];

    /// <summary>Prepares the moves of a publication, or returns null if the trash is off.</summary>
    internal TrashMoves? PlanMoves(TreeDraft draft, TreePath[] vanished)
    {
        if (policy.Retention <= TimeSpan.Zero)
        {
            return null;
        }

        // Deletions of the same second share a folder, because each folder needs its own parent directories.
        DateTimeOffset now = time.GetUtcNow();
        TrashFolder folder =
            _newest is var (newest, size)
            && now >= newest.Time
            && now < newest.End
            && size.Entries < policy.ExtraEntries / Parts
            && size.StoredBytes < policy.ExtraBytes / Parts
            && Array.TrueForAll(vanished, path => TrashMoves.IsFree(tree, newest, path))
                ? newest
                : CreateFolder(now);
        return new TrashMoves(tree, draft, folder, _peaks.Record(), vanished);
    }

    /// <summary>Records a publication with deletions, which has added the given amount to the trash.</summary>
    internal void OnPublished(TrashMoves? moves, TreeSize added)
    {
        _recentUntil = After(WipePeriod);
        if (moves is not null)
        {
            _newest = (moves.Folder, _newest is var (folder, size) && folder == moves.Folder ? size + added : added);
            OnLost(moves.Lost, "the path would be too long for the trash");
        }
    }

    /// <summary>Logs the deletions that bypass the trash, if there are any.</summary>
    internal void OnLost(IReadOnlyList<TreePath> paths, string reason)
    {
        if (paths.Count > 0)
        {
            string others = paths.Count > 1 ? $" and {paths.Count - 1} more" : "";
            policy.Warn($"The deletion of {paths[0]}{others} can't be undone, because {reason}.");
        }
    }

    /// <summary>Deletes the folders that are too old, and the oldest ones while the trash is too large.</summary>
    /// <remarks>A failure isn't reported, because a later call tries again.</remarks>
    internal async ValueTask ExpireAsync()
    {
        DateTimeOffset now = time.GetUtcNow();
        ILookup<bool, TrashFolder> isOld = TrashFolder
            .List(tree)
            .ToLookup(folder => policy.Retention <= TimeSpan.Zero || now - folder.End >= policy.Retention);
        bool isDone = await TryDeleteAsync([.. isOld[true].Select(static old => old.Path), .. _peaks.ListExpired()]);
        if (isDone && FindExcess() is var (entries, bytes) && (entries > 0 || bytes > 0))
        {
            // The margin must not cost a large folder, which may be the one that the operator needs.
            TreePath[] oldest = SelectOldest(
                (freed, next) =>
                    freed.Entries < entries
                    || freed.StoredBytes < bytes
                    || (
                        (freed + next).Entries <= Math.Max(0, entries) + (policy.ExtraEntries / Parts)
                        && (freed + next).StoredBytes <= Math.Max(0, bytes) + (policy.ExtraBytes / Parts)
                    )
            );
            isDone = await TryExpireEarlyAsync(oldest, "the trash has reached its size limit");
        }

        if (
            isDone
            && tree.OldestDeletion is null
            && tree.List(TreePath.Trash) is [var only]
            && only.Name is [(byte)'=']
        )
        {
            isDone = await TryDeleteAsync([TreePath.Trash]);
        }

        Volatile.Write(ref _retryAt, isDone ? long.MinValue : After(RetryPause));
    }

    /// <summary>Deletes the oldest folders, so that the trash fills neither this node's disk nor the tree.</summary>
    /// <remarks>
    /// A node that is short of space delays writes for snapshots, and gives up leadership. The trash therefore gets
    /// only half of the capacity that the roots left at their largest, and never the last tenth. If the roots
    /// and their pending changes alone exceed the capacity, an expiry can't help. The cause may also be another program
    /// that has filled the disk.
    /// </remarks>
    internal async ValueTask KeepHeadroomAsync()
    {
        (long stored, long capacity) = tree.TrashSize.StoredBytes > 0 ? policy.FindUsage() : default;
        if (capacity > 0 && stored > capacity / 2 && stored - tree.TrashSize.StoredBytes <= capacity)
        {
            // The peak omits uploads.
            long peak = _peaks.Read().Bytes + Math.Max(0, stored - tree.StoredBytes);
            long excess = stored - Math.Min((peak + capacity) / 2, capacity - (capacity / Parts));
            if (excess <= 0 || time.GetTimestamp() < Volatile.Read(ref _countAt))
            {
                return;
            }

            if (stored - tree.TrashSize.StoredBytes + CountUnstagedBytes() <= capacity)
            {
                await TryExpireEarlyAsync(SelectOldest((freed, _) => freed.StoredBytes < excess), SpaceReason);
            }
            else
            {
                // This lasts until an operator acts, and each count scans the changed files.
                Volatile.Write(ref _countAt, After(RetryPause));
            }
        }
    }

    /// <summary>Frees the space that a rejected command lacks, if the commands that must follow can fit too.</summary>
    /// <returns>False if nothing was deleted.</returns>
    internal async ValueTask<bool> FreeForCommandAsync(SpaceShortage shortage) =>
        shortage.Bytes > 0
        && shortage.Bytes <= tree.TrashSize.StoredBytes
        && (
            // A transaction knows its final size, and doesn't wait for the files that changed after it began.
            shortage.BatchBytes == 0
            || shortage.Bytes + CountUnstagedBytes() - shortage.BatchBytes <= tree.TrashSize.StoredBytes
        )
        && await TryExpireEarlyAsync(SelectOldest((freed, _) => freed.StoredBytes < shortage.Bytes), SpaceReason);

    /// <summary>Deletes the oldest folders, until a number of entries is freed.</summary>
    /// <returns>False if nothing was deleted.</returns>
    internal ValueTask<bool> FreeEntriesAsync(long entries) =>
        TryExpireEarlyAsync(SelectOldest((freed, _) => freed.Entries < entries), EntryLimitReason);

    /// <summary>Expires the oldest deleted databases, so that the application can still create databases.</summary>
    /// <param name="tracked">The application's databases, including those that the tree is about to get.</param>
    /// <param name="limit">The value of <see cref="TreeLimits.DatabasesMax"/>.</param>
    internal async ValueTask FreeDatabasesAsync(IEnumerable<TreePath> tracked, int limit)
    {
        // Every publication calls this, so the first check is cheap, and counts most databases twice.
        if (tree.TrashSize.Databases > 0 && tree.DatabaseCount + tracked.Count() + SpareDatabases > limit)
        {
            int allowed = limit - SpareDatabases - tree.ListDatabases().Union(tracked).Count();
            await TryExpireEarlyAsync(
                tree.TrashSize.Databases > allowed ? [.. tree.ListDatabases(inTrash: true).SkipLast(allowed)] : [],
                "the limit on databases is nearly reached"
            );
        }
    }

    /// <summary>Keeps the application from starting if a wipe may have caused the latest deletions.</summary>
    internal async ValueTask HoldAfterWipeAsync()
    {
        if (
            time.GetTimestamp() >= _recentUntil
            && !Array.Exists(TrashFolder.List(tree), folder => time.GetUtcNow() - folder.End < WipePeriod)
        )
        {
            return;
        }

        try
        {
            await new BatchSender(run, time).ApplyAsync(PlanAwaiting(true));
        }
        catch (BatchRefusedException refused)
        {
            policy.Warn(
                "A replicated directory or database was deleted from outside, and the application may restart with "
                    + $"files missing. {refused.Message.TrimEnd('.')}. To get them back, run graft restore --deleted "
                    + "with the time since the deletion."
            );
        }
    }

    /// <summary>Restores and deletes the trash of release 0.6.0, as that release does before each run.</summary>
    /// <exception cref="IOException">Some entries may remain, which another call restores.</exception>
    internal async Task RestoreLegacyAsync()
    {
        var restoration = TrashRestoration.OfLegacy(tree);
        TreePath[] obsolete =
        [
            .. ListChildren(TreePath.Trash).Where(static path => path != TrashFolder.Parent),
            .. ListChildren(TrashFolder.Parent)
                .Where(static path => path != TrashPeaks.Directory && TrashFolder.Parse(path.Name.Span) is null),
        ];
        try
        {
            await new BatchSender(run, time).ApplyAsync([
                .. restoration.Operations,
                .. (obsolete.Length > 0 && tree.OldestDeletion is null ? [TreePath.Trash] : obsolete).Select(
                    PlanDeletion
                ),
            ]);
        }
        catch (BatchRefusedException refused)
        {
            throw new IOException(
                $"Could not restore the files that were deleted from outside. {refused.Message.TrimEnd('.')}. The "
                    + "cluster keeps them, and Graft tries again before it starts the application.",
                refused
            );
        }

        if (restoration.Entries is [var first, ..])
        {
            policy.Warn(
                $"Graft restored {restoration.Entries.Count} files and directories, such as {first.Path}, "
                    + "that an outside process deleted just before the application stopped under release 0.6.0. "
                    + "Delete them again if that was intended."
            );
        }

        IEnumerable<TreePath> ListChildren(TreePath directory) =>
            tree.List(directory).Select(child => directory.Child(child.Name));
    }

    private static PlannedOperation PlanDeletion(TreePath path) => new(default, batch => batch.TryAddDelete(path));

    // The index only distinguishes the folders of one second.
    private TrashFolder CreateFolder(DateTimeOffset now)
    {
        while (tree.TryFind(TrashFolder.Create(now, _index).Path, out _))
        {
            _index++;
        }

        return TrashFolder.Create(now, _index);
    }

    private (long Entries, long Bytes) FindExcess()
    {
        (long entries, long bytes) = (
            tree.TrashSize.Entries - policy.ExtraEntries,
            tree.TrashSize.StoredBytes - policy.ExtraBytes
        );
        (long Entries, long Bytes) peak = entries > 0 || bytes > 0 ? _peaks.Read() : default;
        return (entries - peak.Entries, bytes - peak.Bytes);
    }

    // The condition gets the size of the folders that are selected, and that of the next one.
    private TreePath[] SelectOldest(Func<TreeSize, TreeSize, bool> continues)
    {
        List<TreePath> selected = [];
        TreeSize freed = default;
        foreach (TrashFolder folder in TrashFolder.List(tree))
        {
            TreeSize next = tree.Measure(folder.Path);
            if (!continues(freed, next))
            {
                break;
            }

            selected.Add(folder.Path);
            freed += next;
        }

        return [.. selected];
    }

    private async ValueTask<bool> TryExpireEarlyAsync(TreePath[] paths, string reason)
    {
        if (paths.Length == 0 || !await TryDeleteAsync(paths))
        {
            return false;
        }

        if (time.GetTimestamp() >= Volatile.Read(ref _warnAt))
        {
            Volatile.Write(ref _warnAt, After(WarningPause));
            policy.Warn(
                $"Some deleted files are expiring before the end of --keep-deleted, because {reason}. graft status "
                    + "shows how far back the trash reaches."
            );
        }

        return true;
    }

    // These batches must not queue behind the run's others, one of which may be waiting for the space.
    private async ValueTask<bool> TryDeleteAsync(TreePath[] paths)
    {
        for (int done = 0; done < paths.Length; )
        {
            TreeBatch batch = run.NewBatch();
            done += paths.Skip(done).TakeWhile(batch.TryAddDelete).Count();
            if (batch.Count == 0 || !await run.TrySendUnorderedAsync(batch))
            {
                return false;
            }
        }

        return true;
    }

    private long After(TimeSpan pause) => time.GetTimestamp() + (long)(pause.TotalSeconds * time.TimestampFrequency);
}
