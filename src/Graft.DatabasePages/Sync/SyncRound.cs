namespace Graft.DatabasePages;

/// <summary>Makes the tree equal to the local directories, one round at a time. Not thread-safe.</summary>
/// <remarks>
/// A round replicates state, not operations. A pass scans new directories, takes a cut of the dirty paths, and sends
/// each of them. If a file of the cut leaves for an unknown place, another pass follows. Deletions come last, so the
/// tree never loses the old name of a file before it has the new one.
/// </remarks>
internal sealed class SyncRound
{
    private const int SkippedMax = 20;

    private readonly SyncContext _context;
    private readonly ChangeTracker _tracker;
    private readonly BatchSender _sender;
    private readonly FileSender _files;
    private readonly List<Observation> _missing = [];
    private readonly Queue<DirtyPath> _work = new();
    private readonly OwedFiles _owed = new();
    private Cut _cut = new(0, [], []);
    private long _previousCut;
    private string? _failure;

    // Whether this pass has lost a file whose only copy in the tree may be under a name that it has left.
    private bool _hasLost;
    private volatile TreePath[] _skipped = [];

    internal SyncRound(SyncContext context, ChangeTracker tracker, PageRun run)
    {
        (_context, _tracker) = (context, tracker);
        _sender = new BatchSender(run, context);
        _files = new FileSender(context, tracker, _sender);
        Scanner = new DirectoryScanner(context, tracker);
    }

    internal DirectoryScanner Scanner { get; }

    /// <summary>Whether the cluster accepts no more changes from this run.</summary>
    internal bool IsRunOver { get; private set; }

    /// <summary>The database whose release the last round needed. That round has stopped early.</summary>
    internal TreePath? Awaited { get; private set; }

    /// <summary>Whether the last round left files that were still open for writing.</summary>
    internal bool HasOpenFiles => _cut.Open.Count > 0;

    /// <summary>Some of the sockets, FIFOs and devices that were found. May be read from any thread.</summary>
    internal IReadOnlyList<TreePath> Skipped => _skipped;

    /// <summary>The number of bytes of file contents that have been sent.</summary>
    internal long SentBytes => _sender.StagedBytes;

    /// <summary>Sends all changes, except those of files that are still open for writing.</summary>
    /// <param name="includesOpen">Whether to send those files too, because the application has exited.</param>
    /// <param name="cancellation">Cancels the operation, after which this object must not be used.</param>
    /// <returns>Null on success. Otherwise the first file that could not be sent, the reason and the remedy.</returns>
    internal async Task<string?> RunAsync(bool includesOpen, CancellationToken cancellation)
    {
        _failure = null;
        _owed.BeginRound();
        long startedNs = 0;
        await TryAsync(async () =>
        {
            do
            {
                startedNs = _context.NowNs;
                await PassAsync(includesOpen, cancellation);
            } while (_owed.NeedsPass && _failure is null);
        });

        if (Awaited is not null)
        {
            _cut.Open.Clear();
            return _failure;
        }

        // After a failure, deletions may be what frees the space that the other changes need.
        bool isCutSent = _failure is null && !_hasLost;
        await TryAsync(() => DeleteAsync(isCutSent));
        if (_failure is null)
        {
            _tracker.EndPass(_cut, startedNs);
        }

        _cut.Required.Clear();
        _cut.Required.TrimExcess();
        return _failure;
    }

    /// <summary>Sends a part of the files that the last round left because they were open.</summary>
    /// <param name="sliceBytes">The most to send of each large file.</param>
    /// <param name="isPreempted">Returns whether a commit is waiting for the next round.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>Whether more remains to be sent, and the reason for a failure.</returns>
    internal async Task<(bool HasMore, string? Failure)> StreamAsync(
        int sliceBytes,
        Func<bool> isPreempted,
        CancellationToken cancellation
    )
    {
        bool hasMore = false;
        await TryAsync(async () =>
        {
            // The file that has waited longest goes first, so that preemption starves none.
            bool isFirst = true;
            foreach (DirtyPath entry in _cut.Open.OrderBy(static open => Math.Max(open.StreamedAt, open.SyncedAt)))
            {
                if (entry.StreamOffset > 0 || entry.ChangedAt > entry.StreamedAt)
                {
                    hasMore |= (!isFirst && isPreempted()) || await StreamFileAsync(entry, sliceBytes, cancellation);
                    isFirst = false;
                }
            }

            await _sender.FlushAsync();
        });
        return (hasMore, _failure);
    }

    private async Task TryAsync(Func<Task> work)
    {
        try
        {
            await (IsRunOver ? Task.CompletedTask : work());
        }
        catch (BatchRefusedException refused)
        {
            IsRunOver |= refused.IsRunOver;
            _failure ??= IsRunOver
                ? "The application's files could not be replicated, because this machine is no longer the leader."
                : $"Could not replicate {_context.Local.Describe(refused.Path)}. {refused.Message.TrimEnd('.')}. "
                    + "Free disk space on the nodes, delete the file, or skip it with --exclude.";
            await _sender.AbortAsync();
        }

        _failure ??= IsRunOver ? "The run has ended." : null;
    }

    private void Fail(IOException exception) =>
        _failure ??= $"{exception.Message} Make the file readable for Graft, delete it, or skip it with --exclude.";

    private async Task PassAsync(bool includesOpen, CancellationToken cancellation)
    {
        _hasLost = false;
        _missing.Clear();
        _work.Clear();
        _previousCut = _cut.Sequence;
        _cut = Scan(cancellation);
        Awaited = _tracker.FindReplacedDatabase();
        while (Awaited is null && _tracker.ReleasedAt > _cut.Sequence)
        {
            _cut = Scan(cancellation);
            Awaited = _tracker.FindReplacedDatabase();
        }

        _owed.BeginPass(_cut);
        if (Awaited is not null)
        {
            return;
        }

        // New names come first, and names that lost their file last, so that a rename without a known pair of events
        // still reaches the tree before its source is overwritten. Unused names have nothing to send, and could split
        // the batch that holds both halves of a swap.
        foreach (
            (DirtyPath entry, _, _) in _cut
                .Required.OrderBy(each =>
                    each.DisplacedAt > 0 && IsMissing(each.Path) ? long.MaxValue : each.DisplacedAt
                )
                .ThenBy(each => ReplacesEntry(each.Path))
        )
        {
            _work.Enqueue(entry);
        }

        if (includesOpen)
        {
            _cut.Open.ForEach(_work.Enqueue);
            _cut.Open.Clear();
        }

        await ApplyMovesAsync(cancellation);
        while (!_tracker.IsStale(_cut) && _work.TryDequeue(out DirtyPath? entry))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                while (!await TrySendAsync(entry, cancellation))
                {
                    await ApplyMovesAsync(cancellation);
                }
            }
            catch (IOException exception)
            {
                Fail(exception);
            }
        }

        await _sender.FlushAsync();
        if (_tracker.IsStale(_cut))
        {
            _owed.MissUnknown();
        }

        _work.TrimExcess();
    }

    // A new name replaces a file too if that file has the name of one of its directories.
    private bool ReplacesEntry(TreePath path)
    {
        for (TreePath above = path; !above.IsEmpty; above = above.Parent)
        {
            if (_context.Tree.TryFind(above, out TreeEntry entry))
            {
                return above == path || entry.Kind != TreeEntryKind.Directory;
            }
        }

        return false;
    }

    private bool IsMissing(TreePath path)
    {
        try
        {
            return _context.Local.Stat(path).Kind == LocalKind.Missing;
        }
        catch (IOException)
        {
            // The attempt to send the path reports the failure.
            return false;
        }
    }

    private Cut Scan(CancellationToken cancellation)
    {
        HashSet<DirtyPath> failed = [];
        _tracker.BeginPass();
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            (DirtyPath? directory, Cut? cut) = _tracker.ScanOrCut();
            if (cut is not null)
            {
                foreach (DirtyPath again in failed)
                {
                    _tracker.RetryScan(again);
                }

                return cut;
            }

            try
            {
                Scanner.Scan(directory!);
            }
            catch (IOException exception)
            {
                Fail(exception);
                failed.Add(directory!);
            }
        }
    }

    private async Task ApplyMovesAsync(CancellationToken cancellation)
    {
        PendingMove[] moves = _tracker.TakeMoves();
        bool areApplied = false;
        bool hasMoved = false;
        try
        {
            foreach (PendingMove move in moves.TakeWhile(_ => !_tracker.IsStale(_cut)))
            {
                hasMoved |= await TryMoveAsync(move, cancellation);
            }

            await (hasMoved ? _sender.FlushAsync() : default);
            areApplied = true;
        }
        finally
        {
            _tracker.EndMoves(moves, areApplied || moves.Length == 0);
        }
    }

    // A move that is skipped leaves both of its paths dirty, so the tree converges without it.
    private async ValueTask<bool> TryMoveAsync(PendingMove move, CancellationToken cancellation)
    {
        await (move.IsDirectory ? _sender.FlushAsync() : _sender.SettleAsync(move.From));
        if (
            !_context.Tree.TryFind(move.From, out TreeEntry source)
            || source.Kind == TreeEntryKind.Database
            || source.Kind == TreeEntryKind.Directory != move.IsDirectory
            || !move.To.IsValid
        )
        {
            return false;
        }

        await _sender.SettleAsync(move.To);
        await _sender.AddParentsAsync(move.To);
        while (source.Kind == TreeEntryKind.File)
        {
            if (_tracker.Observe(move.Entry, followsSuccessor: false) is not { IsDatabase: false } seen)
            {
                return false;
            }

            try
            {
                using ILocalFile? file = _context.Local.Open(seen.Path, isWritable: false);
                ObservationCheck check = _tracker.Check(seen, _cut, TreeScope.None);
                if (check == ObservationCheck.Valid && file is not null && _tracker.FindDisplacement(move.Entry) == 0)
                {
                    await _files.SendAsync(file, seen, move.From, move, cancellation);
                    return true;
                }

                if (check == ObservationCheck.Renamed)
                {
                    continue;
                }
            }
            catch (IOException exception)
            {
                Fail(exception);
            }

            // The file is gone. If it has only left for an unknown place, its last version must survive in the tree.
            if (_tracker.FindDisplacement(move.Entry) == 0 || _tracker.IsStale(_cut))
            {
                return false;
            }

            break;
        }

        await _sender.AddMoveAsync(move.From, move.To);
        return true;
    }

    // Returns false if a pending move must be applied first.
    private async ValueTask<bool> TrySendAsync(DirtyPath entry, CancellationToken cancellation)
    {
        if (_tracker.Observe(entry, followsSuccessor: true) is not { } seen)
        {
            return true;
        }

        await _sender.SettleAsync(seen.Path);
        LocalStatus status = _context.Local.Stat(seen.Path);
        bool isIgnored = _tracker.IsIgnored(seen.Path, status.Kind == LocalKind.Directory);
        using ILocalFile? file =
            status.Kind == LocalKind.File && !isIgnored ? _context.Local.Open(seen.Path, isWritable: false) : null;
        byte[]? target = status.Kind == LocalKind.Link ? _context.Local.ReadLink(seen.Path) : null;
        TreeScope scope = status.Kind == LocalKind.Directory ? TreeScope.Entry : TreeScope.Subtree;
        ObservationCheck check = _tracker.Check(seen, _cut, scope);
        if (check == ObservationCheck.Lost)
        {
            _hasLost |= seen.Entry.FoundAt > 0;
            _owed.Miss(seen.Entry, _cut);
        }

        if (check != ObservationCheck.Valid)
        {
            return check == ObservationCheck.Lost || Planted.RenameNotFollowed;
        }

        // The file that left this path may be the lost one, whose only copy is then the tree's entry here.
        if (_hasLost && _tracker.FindDisplacement(seen.Entry) is > 0 and long displacedAt)
        {
            _owed.Miss(seen.Entry, _cut);
            if (status.Kind != LocalKind.Missing && displacedAt <= _owed.FirstCut)
            {
                _owed.MissUnknown();
            }

            return true;
        }

        _context.Tree.TryFind(seen.Path, out TreeEntry old);
        if (seen.IsDatabase && status.Kind == LocalKind.File && old.Kind == TreeEntryKind.Directory)
        {
            // A new database has taken a directory's name, and a commit can replace only a file.
            await _sender.AddPublishAsync(seen.Path, status.Attributes, default);
        }

        if (isIgnored || (old.Kind == TreeEntryKind.Directory && scope == TreeScope.Subtree && IsProtected(seen.Path)))
        {
            _sender.WhenApplied(() => _tracker.Confirm(seen));
            return true;
        }

        if (status.Kind is LocalKind.Missing or LocalKind.Special)
        {
            AddMissing(seen, status, old);
            return true;
        }

        if (!seen.Path.IsValid)
        {
            throw new IOException(
                $"Could not replicate {_context.Local.Describe(seen.Path)}: the path is longer than "
                    + $"{TreePath.BytesMax} bytes."
            );
        }

        if (status.Kind == LocalKind.Directory)
        {
            await SendDirectoryAsync(seen, status, old);
        }
        else if (target is not null)
        {
            await SendLinkAsync(seen.Path, status, target);
        }
        else if (file is not null)
        {
            await _files.SendAsync(file, seen, seen.Path, move: null, cancellation);
            return true;
        }
        else
        {
            // The file was deleted or replaced between two calls.
            return false;
        }

        _sender.WhenApplied(() => _tracker.Confirm(seen));
        return true;
    }

    // Only an outside process can remove a directory that has a database. The supervisor then ends the run.
    private bool IsProtected(TreePath directory) => directory.IsRoot || _tracker.ContainsDatabase(directory);

    private void AddMissing(Observation seen, in LocalStatus status, in TreeEntry old)
    {
        if (status.Kind == LocalKind.Special && _skipped.Length < SkippedMax && !_skipped.Contains(seen.Path))
        {
            _skipped = [.. _skipped, seen.Path];
        }

        // Without a watch, nothing reports where a file went after the scan.
        if (seen.Entry.ModifiedAt > _previousCut && status.Kind == LocalKind.Missing && _tracker.IsUnwatched(seen.Path))
        {
            _owed.MissUnknown();
        }

        if (old.Kind == TreeEntryKind.Free && !_sender.IsDirectory(seen.Path))
        {
            _sender.WhenApplied(() => _tracker.Confirm(seen));
        }
        else
        {
            _missing.Add(seen);
        }
    }

    private async ValueTask SendDirectoryAsync(Observation seen, LocalStatus status, TreeEntry old)
    {
        if (old.Kind != TreeEntryKind.Directory)
        {
            await _sender.AddParentsAsync(seen.Path);
            await _sender.AddDirectoryAsync(seen.Path, status.Attributes);
            return;
        }

        if (old.Attributes != status.Attributes)
        {
            await _sender.AddAttributesAsync(seen.Path, status.Attributes);
        }

        if (seen.IsScanned && _context.Tree.List(seen.Path) is { Count: > 0 } children)
        {
            HashSet<TreePath> names = [.. (_context.Local.List(seen.Path) ?? []).Select(static n => new TreePath(n))];
            foreach ((byte[] name, TreeEntry child) in children.Where(each => !names.Contains(new TreePath(each.Name))))
            {
                if (
                    _tracker.MarkMissing(seen.Path.Child(name), child.Kind == TreeEntryKind.Directory, _cut) is { } gone
                )
                {
                    _work.Enqueue(gone);
                }
            }
        }
    }

    private async ValueTask SendLinkAsync(TreePath path, LocalStatus status, byte[] target)
    {
        using ITreeContent? old = _context.Tree.Open(path);
        byte[] oldTarget = new byte[target.Length + 1];
        if (
            old?.Entry is not { Kind: TreeEntryKind.Link } link
            || link.Attributes != status.Attributes
            || !oldTarget.AsSpan(0, old.Read(0, oldTarget)).SequenceEqual(target)
        )
        {
            await _sender.AddParentsAsync(path);
            await _sender.AddLinkAsync(path, status.Attributes, target);
        }

        _sender.WhenApplied(() =>
        {
            if (_context.Tree.TryFind(path, out TreeEntry entry))
            {
                _context.Manifest.Add(path, status, entry.Version);
            }
        });
    }

    private async Task DeleteAsync(bool isCutSent)
    {
        foreach (Observation seen in _missing)
        {
            if (_tracker.MayDelete(seen, _cut, isCutSent) && !_tracker.ContainsDatabase(seen.Path))
            {
                await _sender.AddDeleteAsync(seen.Path);
                _sender.WhenApplied(() => _tracker.Confirm(seen));
            }
        }

        _missing.Clear();
        await _sender.FlushAsync();
    }

    private async ValueTask<bool> StreamFileAsync(DirtyPath entry, int sliceBytes, CancellationToken cancellation)
    {
        if (_tracker.Observe(entry, followsSuccessor: false) is not { IsDatabase: false } seen)
        {
            return false;
        }

        try
        {
            await _sender.SettleAsync(seen.Path);
            using ILocalFile? file = _context.Local.Open(seen.Path, isWritable: false);

            // Anything unusual is left to the next round, which the same event has scheduled.
            if (
                file is null
                || _tracker.Check(seen, _cut, TreeScope.Subtree) != ObservationCheck.Valid
                || entry.RequiredAt > _cut.Sequence
                || _sender.IsDirectory(seen.Path)
            )
            {
                return false;
            }

            if (file.Stat().Size > _context.SmallFileBytes && !(seen.IsAppendOnly && IsNearlySent(file, seen.Path)))
            {
                return await _files.SendSliceAsync(file, seen, sliceBytes, cancellation);
            }

            await _files.SendAsync(file, seen, seen.Path, move: null, cancellation);
        }
        catch (IOException exception)
        {
            Fail(exception);
        }

        return false;
    }

    private bool IsNearlySent(ILocalFile file, TreePath path) =>
        _context.Tree.TryFind(path, out TreeEntry entry) && file.Stat().Size - entry.Size <= _context.SmallFileBytes;
}
