namespace Graft.Run.Files;

/// <summary>Captures the local directories at one instant, and publishes that state. Not thread-safe.</summary>
/// <remarks>
/// Each <i>pass</i> reads the paths that have changed since the previous one. If nothing changes during a pass, the
/// draft equals the directories at the end of that pass. An application that keeps disturbing the passes is paused.
/// </remarks>
internal sealed class SyncRound
{
    private const int PassesBeforePause = 2;

    // From this many paused passes on, the application is stopped entirely.
    private const int FullPause = 2;

    // Outside processes can't be paused. After this many paused passes, their newest changes wait for the next round.
    private const int WrittenPassesMax = 3;
    private const int RenamedPassesMax = 20;

    // A pass is long if it compares more than this many times the size of a small file.
    private const int LongPassFactor = 16;

    private const int ImportedEntriesMax = 4096;
    private const int ImportedBytesMax = 32 << 20;

    private static readonly TimeSpan YieldTimeout = TimeSpan.FromSeconds(10);

    private readonly SyncContext _context;
    private readonly ChangeTracker _tracker;
    private readonly BatchSender _sender;
    private readonly EntryInodes _inodes;
    private readonly FileStager _files;
    private readonly DraftReader _reader;
    private readonly Trash _trash;

    // The timestamp of the first round that has yielded since the last publication.
    private long? _yieldedSince;

    internal SyncRound(SyncContext context, ChangeTracker tracker, PageRun run, Trash trash)
    {
        (_context, _tracker, _trash) = (context, tracker, trash);
        _sender = new BatchSender(run, context.Time);
        _inodes = new EntryInodes(context.Tree);
        _files = new FileStager(context, tracker, _inodes, _sender);
        _reader = new DraftReader(context, tracker, _files, _inodes);
        Unpublished = new UnpublishedFiles(context, tracker, _inodes);
        Scanner = new DirectoryScanner(context, tracker, _files, new ClosedFiles(_inodes, context.Time));
    }

    internal DirectoryScanner Scanner { get; }

    internal UnpublishedFiles Unpublished { get; }

    /// <inheritdoc cref="BatchSender.StoredBytes"/>
    internal long StoredBytes => _sender.StoredBytes;

    /// <summary>Whether vanished entries move to the trash. False during an import.</summary>
    internal bool KeepsDeleted { get; set; }

    /// <summary>Whether the last round failed for a lack of disk space.</summary>
    internal bool IsDiskFull { get; private set; }

    /// <summary>Whether the cluster accepts no more changes from this run.</summary>
    internal bool IsRunOver { get; private set; }

    /// <summary>A database that was replaced without a release, so that the last round published nothing.</summary>
    internal TreePath? Awaited { get; private set; }

    /// <summary>Whether the last round left its draft to the next one, instead of pausing the application.</summary>
    internal bool HasYielded { get; private set; }

    /// <inheritdoc cref="DraftReader.Skipped"/>
    internal IReadOnlyList<TreePath> Skipped => _reader.Skipped;

    internal CostlyFiles Costly => _files.Costly;

    /// <summary>The number of bytes of file contents that have been sent.</summary>
    internal long SentBytes => _sender.StagedBytes;

    /// <summary>Makes the next round compare the files of which only the reported ranges were sent.</summary>
    /// <returns>Whether there are such files.</returns>
    internal bool VerifyPatched()
    {
        IEnumerable<TreePath> drafted = _reader
            .Draft.Top.Walk()
            .Where(static node => node.File is { IsPatched: true })
            .Select(static node => node.Path);
        TreePath[] paths = [.. _inodes.ListPatched(), .. drafted];
        Array.ForEach(paths, path => _reader.Schedule(path, isScanned: true));
        return paths.Length > 0;
    }

    /// <summary>Publishes all changes.</summary>
    /// <param name="application">The application, or null if it isn't running.</param>
    /// <param name="admit">Called at moments whose earlier changes the round is certain to include.</param>
    /// <param name="mayYield">Returns whether the round may succeed without a publication.</param>
    /// <param name="findCommit">Returns an admitted transaction that may be sent with the publication.</param>
    /// <param name="cancellation">Cancels the operation, after which this object must not be used.</param>
    /// <returns>Null on success. Otherwise the first file that could not be sent, the reason and the remedy.</returns>
    internal async Task<string?> RunAsync(
        IApplicationControl? application,
        Action admit,
        Func<bool> mayYield,
        Func<WaitingCommit?> findCommit,
        CancellationToken cancellation
    )
    {
        (_files.Application, Awaited, HasYielded) = (application, null, false);
        try
        {
            while (true)
            {
                string? failure = await CaptureAsync(application, admit, mayYield, cancellation);
                if (failure is not null || Awaited is not null || HasYielded)
                {
                    // A failure can last indefinitely, while the application keeps creating and deleting files.
                    await (failure is null ? default : _sender.DiscardExceptAsync(_files.Prune(_reader.Draft)));
                    return failure;
                }

                _context.CheckCapture?.Invoke();
                if (await TryPublishAsync(findCommit()))
                {
                    _tracker.Confirm();
                    _files.Confirm();
                    (_reader.Origins.AllowsMoves, _yieldedSince, IsDiskFull) = (true, null, false);
                    return null;
                }
            }
        }
        catch (BatchRefusedException refused)
        {
            IsDiskFull = refused.IsDiskFull;

            // An import has no periodic check. The uploads count toward the size only until they are discarded.
            await _trash.KeepHeadroomAsync();
            await AbortAsync(refused);
            TreePath path = refused.Path.IsEmpty ? _context.Roots[0] : refused.Path;
            return IsRunOver
                ? "The application's files could not be replicated, because this machine is no longer the leader."
                : $"Could not replicate {_context.Local.Describe(path)}. {refused.Message.TrimEnd('.')}. "
                    + "Free disk space on the nodes, delete the file, or skip it with --exclude."
                    + (IsDiskFull ? " To free space in the cluster, delete files with graft exec --stop-if-full." : "");
        }
    }

    /// <inheritdoc cref="FileStager.StageAheadAsync"/>
    internal async Task<long?> StageAheadAsync(
        TreePath target,
        ILocalFile file,
        long offset,
        CancellationToken cancellation
    )
    {
        try
        {
            return await _files.StageAheadAsync(target, file, offset, cancellation);
        }
        catch (Exception exception) when (exception is BatchRefusedException or IOException)
        {
            // The round that follows the file's arrival reports the failure.
            await AbortAsync(exception as BatchRefusedException);
            return null;
        }
    }

    private async Task<string?> CaptureAsync(
        IApplicationControl? application,
        Action admit,
        Func<bool> mayYield,
        CancellationToken cancellation
    )
    {
        (int pauses, long previousBytes) = (0, long.MaxValue);
        try
        {
            for (int passes = 1; ; passes++)
            {
                admit();
                long bytes = await ReadAsync(cancellation);
                Awaited = _tracker.Databases.FindReplaced();
                TreePath? unwatched = _reader.Unwatched.FindChanged();

                // An event follows its call, so a change that the pass has seen may not have been reported yet.
                await (application?.SettleAsync(cancellation) ?? default);
                Disturbance disturbance = _tracker.FindDisturbance();

                // Without events, only a pause proves that no file has changed since it was read.
                bool isBlind = _tracker.HasUnwatched && application is not null && pauses < FullPause;
                bool isExact =
                    disturbance == Disturbance.None
                    && unwatched is null
                    && (!isBlind || (_reader.Failure is null && new Publication(_context, _reader.Draft).IsEmpty));
                bool isRenamed = disturbance == Disturbance.Names || unwatched is not null;
                if (isExact || pauses >= (isRenamed ? RenamedPassesMax : WrittenPassesMax))
                {
                    return DescribeFailure(unwatched);
                }

                // While each pass is much shorter than the previous one, staging still shortens the pause.
                bool isCatchingUp = bytes > _context.SmallFileBytes && bytes < previousBytes / 2;
                previousBytes = bytes;
                if (pauses > 0 || isBlind || (passes >= PassesBeforePause && !isCatchingUp))
                {
                    if (application is not null && ShouldYield(pauses, bytes) && mayYield())
                    {
                        _yieldedSince ??= _context.Time.GetTimestamp();
                        HasYielded = true;
                        return DescribeFailure(unwatched: null);
                    }

                    do
                    {
                        await (
                            ++pauses <= FullPause && application is not null
                                ? application.PauseAsync(cancellation)
                                : default
                        );
                    } while (isBlind && pauses < FullPause);
                    _sender.IsBuffering = application is not null;
                }
            }
        }
        finally
        {
            _sender.IsBuffering = false;
            if (pauses > 0)
            {
                application?.Resume();
            }
        }
    }

    // A pause would be long after a long pass, and is useless against a process that has disturbed a full pause.
    private bool ShouldYield(int pauses, long bytes) =>
        _yieldedSince is { } since
            ? _context.Time.GetElapsedTime(since) < YieldTimeout
            : pauses >= FullPause || bytes > (long)LongPassFactor * _context.SmallFileBytes;

    // Makes one pass, and returns the number of bytes that it has compared.
    private async ValueTask<long> ReadAsync(CancellationToken cancellation)
    {
        (long readBytes, long stagedBytes) = (_files.ReadBytes, _sender.StagedBytes);
        _reader.BeginPass();
        while (await _reader.TryReadNextAsync(cancellation))
        {
            if (
                _context.PublishesInParts
                && _reader.Failure is null
                && (
                    _reader.Draft.Additions >= ImportedEntriesMax
                    || _sender.StagedBytes - stagedBytes >= ImportedBytesMax
                )
            )
            {
                stagedBytes = _sender.StagedBytes;
                await TryPublishAsync(commit: null);
            }
        }

        return _files.ReadBytes - readBytes;
    }

    private string? DescribeFailure(TreePath? unwatched) =>
        _tracker.Remounted is { } mount ? $"A file system was mounted or unmounted at {_context.Local.Describe(mount)}."
        : _reader.Failure is { } failure
            ? $"{failure.Message} Make the file readable for Graft, delete it, or skip it with --exclude."
        : unwatched is not { } directory ? null
        : _tracker.ListUnwatched(UnwatchedCause.SecondPath).Any(path => directory.IsAtOrBelow(path))
            ? $"Could not replicate {_context.Local.Describe(directory)}. A bind mount shows the directory at two "
                + "replicated paths, and it changes faster than Graft can scan it. Skip one path with --exclude."
        : $"Could not replicate {_context.Local.Describe(directory)}. The limit on inotify watches was "
            + "reached, and the directory changes faster than Graft can scan it. Raise the limit with sysctl "
            + "fs.inotify.max_user_watches, or skip the directory with --exclude.";

    // Returns false if the directories must be captured again.
    private async ValueTask<bool> TryPublishAsync(WaitingCommit? commit)
    {
        Publication publication = await PlanAsync();

        // Moves and deletions can't be deferred. If they exceed a log entry, the moved files are sent again, and the
        // deletions follow the publication, so that the tree briefly has too many files instead of too few.
        bool fits = _sender.CanPublish(publication.Structure);
        if (!fits && _reader.Origins.UsesMoves(_reader.Draft))
        {
            _reader.Origins.AllowsMoves = false;
            await AbortAsync(null);
            return false;
        }

        TreeSize before = _context.Tree.TrashSize;
        List<PlannedOperation> first = fits ? publication.Structure : publication.EarlyRemovals;
        if (!fits && !_sender.CanPublish(first))
        {
            await _sender.FlushAsync();
            await _sender.ApplyAsync(first);
            first = [];
        }

        await _sender.PublishAsync(
            first,
            publication.Contents,
            publication.Nodes.Select(static node => node.File?.Upload ?? 0),
            _files.EndDraft(),
            fits ? commit : null
        );
        await (fits ? default : _sender.ApplyAsync(publication.LateRemovals));
        if (KeepsDeleted && publication.Vanished.Length > 0)
        {
            _trash.OnPublished(publication.Moves, _context.Tree.TrashSize - before);
        }

        Array.ForEach(publication.Nodes, Record);
        _reader.Draft = new TreeDraft();
        return true;
    }

    // The trash gives way at the limits of the tree: first its oldest folders, and then the new deletions.
    private async ValueTask<Publication> PlanAsync()
    {
        await _trash.FreeDatabasesAsync(_tracker.Databases.Paths, _context.Limits.DatabasesMax);
        var publication = new Publication(_context, _reader.Draft, KeepsDeleted ? _trash : null);
        while (publication.ExcessEntries > 0 && await _trash.FreeEntriesAsync(publication.ExcessEntries))
        {
            publication = new Publication(_context, _reader.Draft, KeepsDeleted ? _trash : null);
        }

        if (publication is { ExcessEntries: > 0, Moves: not null })
        {
            publication = new Publication(_context, _reader.Draft);
            publication.ThrowIfTooMany();
            _trash.OnLost(publication.Vanished, Trash.EntryLimitReason);
        }

        publication.ThrowIfTooMany();
        return publication;
    }

    private void Record(DraftNode node)
    {
        if (
            node is { Status.Kind: LocalKind.File, File: null }
            || !_context.Tree.TryFind(node.Path, out TreeEntry entry)
        )
        {
            return;
        }

        _inodes.Add(entry, node.Status, node.File is { IsPatched: true });
        if (node.File is { IsPatched: true })
        {
            // The periodic scan and the end of the run compare the rest of the file.
            _context.Manifest.Forget(node.Path, node.Status);
            if (node.File is { WasClosed: true })
            {
                Scanner.Closed.Add(node.Status.Inode);
            }
        }
        else if (entry.Kind is TreeEntryKind.File or TreeEntryKind.Link)
        {
            _context.Manifest.Add(node.Path, node.Status, entry.Version);
        }
    }

    private async ValueTask AbortAsync(BatchRefusedException? refused)
    {
        IsRunOver |= refused is { IsRunOver: true };
        _reader.Draft = new TreeDraft();
        _files.Abort();
        _tracker.Rewind(scansAll: refused is { IsPartial: true });
        await _sender.AbortAsync();
    }
}
