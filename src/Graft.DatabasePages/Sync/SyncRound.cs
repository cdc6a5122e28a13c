namespace Graft.DatabasePages;

/// <summary>Makes the tree equal to the local directories, one round at a time. Not thread-safe.</summary>
/// <remarks>
/// A round replicates state, not operations. A pass scans new directories, takes a cut of the dirty paths, and sends
/// each of them. If a file of the cut leaves for an unknown place, another pass follows. Changes that would destroy a
/// displaced entry are held until the end of a pass, and deletions come last, so the tree never loses the old name of a
/// file before it has the new one.
/// </remarks>
internal sealed class SyncRound
{
    private const int SkippedMax = 20;

    // A round fails after this many passes during which a directory without a watch has changed.
    private const int DisturbedPassesMax = 20;

    private readonly SyncContext _context;
    private readonly ChangeTracker _tracker;
    private readonly BatchSender _sender;
    private readonly FileSender _files;
    private readonly List<Observation> _missing = [];
    private readonly Queue<DirtyPath> _work = new();
    private readonly OwedFiles _owed = new();
    private Cut _cut = new(0, [], []);
    private int _disturbedPasses;
    private string? _failure;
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
        (_failure, _disturbedPasses) = (null, 0);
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
        bool isCutSent = _failure is null;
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
        _missing.Clear();
        _work.Clear();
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

        // New names come first, so that a new hard link reaches the tree before the file's other name is overwritten.
        foreach (
            (DirtyPath entry, _) in _cut.Required.OrderBy(each =>
                (
                    FindReplaced(each.Path) is not null,
                    _tracker.IsBeingWritten(each.Entry),
                    _tracker.FindBackup(each.Entry)
                )
            )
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
        if (_tracker.IsStale(_cut) || HasUnwatchedChanged())
        {
            _owed.MissUnknown();
        }

        _context.CheckPass?.Invoke();
        long resolvedAt = _failure is null ? _owed.EndPass(_sender.Held.All) : 0;
        await _sender.ReleaseAsync(resolvedAt);
        _tracker.Resolve(resolvedAt);
        _work.TrimExcess();
    }

    private bool HasUnwatchedChanged()
    {
        try
        {
            if (Scanner.Unwatched.FindChanged() is not { } directory)
            {
                return false;
            }

            if (++_disturbedPasses == DisturbedPassesMax)
            {
                _failure ??=
                    $"Could not replicate {_context.Local.Describe(directory)}. The limit on inotify watches was "
                    + "reached, and the directory changes faster than Graft can scan it. Raise the limit with sysctl "
                    + "fs.inotify.max_user_watches, or skip the directory with --exclude.";
            }
        }
        catch (IOException exception)
        {
            Fail(exception);
        }

        return true;
    }

    // Returns the tree's entry that a file at a path replaces. A file can also be in the way of a parent directory.
    private TreePath? FindReplaced(TreePath path)
    {
        if (_sender.IsDirectory(path))
        {
            return path;
        }

        for (; !path.IsEmpty && !_sender.IsDirectory(path); path = path.Parent)
        {
            if (_context.Tree.TryFind(path, out _))
            {
                return path;
            }
        }

        return null;
    }

    // Returns when the entry that sending a settled path would destroy was displaced, or 0 if it is safe to destroy.
    private long FindDisplacement(TreePath path, bool isDirectory) =>
        _tracker.FindDisplacement(path, includesInside: true) > 0
        && !(isDirectory && _sender.IsDirectory(path))
        && FindReplaced(path) is { } replaced
            ? _tracker.FindDisplacement(replaced, includesInside: _sender.IsDirectory(replaced))
            : 0;

    private Cut Scan(CancellationToken cancellation)
    {
        HashSet<DirtyPath> failed = [];
        Scanner.Unwatched.Clear();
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
        )
        {
            return false;
        }

        if (!move.To.IsValid)
        {
            _tracker.AbandonMoves();
            return false;
        }

        await _sender.SettleAsync(move.To);
        await _sender.AddParentsAsync(move.To);
        while (source.Kind == TreeEntryKind.File)
        {
            if (_tracker.Observe(move.Entry, followsSuccessor: false) is not { } seen)
            {
                return false;
            }

            try
            {
                using ILocalFile? file = seen.IsDatabase ? null : _context.Local.Open(seen.Path, isWritable: false);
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
                _tracker.AbandonMoves();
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
        bool isDirectory = status.Kind == LocalKind.Directory;
        bool isIgnored = _tracker.IsIgnored(seen.Path, isDirectory);
        using ILocalFile? file =
            status.Kind == LocalKind.File && !isIgnored ? _context.Local.Open(seen.Path, isWritable: false) : null;
        byte[]? target = status.Kind == LocalKind.Link ? _context.Local.ReadLink(seen.Path) : null;
        ObservationCheck check = _tracker.Check(seen, _cut, isDirectory ? TreeScope.Entry : TreeScope.Subtree);
        if (check == ObservationCheck.Renamed)
        {
            return Planted.RenameNotFollowed;
        }

        bool exists = status.Kind is not (LocalKind.Missing or LocalKind.Special);
        long displacedAt = exists ? FindDisplacement(seen.Path, isDirectory) : 0;
        if (
            check == ObservationCheck.Lost
            || displacedAt > _cut.Sequence
            || (exists && _sender.Held.Contradicts(seen.Path, isDirectory))
            || (file is not null && _owed.TryPostpone(_tracker.FindBackup(seen.Entry)))
        )
        {
            _owed.Miss(seen.Entry);
            return true;
        }

        if (displacedAt > 0)
        {
            _sender.Held.Begin(new HeldChange(seen.Entry, status.Inode, displacedAt));
        }

        try
        {
            return await TrySendObservedAsync(seen, status, isIgnored, (file, target), cancellation);
        }
        finally
        {
            _sender.Held.End();
        }
    }

    private async ValueTask<bool> TrySendObservedAsync(
        Observation seen,
        LocalStatus status,
        bool isIgnored,
        (ILocalFile? File, byte[]? Target) contents,
        CancellationToken cancellation
    )
    {
        _context.Tree.TryFind(seen.Path, out TreeEntry old);
        if (seen.IsDatabase && status.Kind == LocalKind.File && old.Kind == TreeEntryKind.Directory)
        {
            // A new database has taken a directory's name, and a commit can replace only a file.
            await _sender.AddPublishAsync(seen.Path, status.Attributes, default);
        }

        bool removesDirectory = old.Kind == TreeEntryKind.Directory && status.Kind != LocalKind.Directory;
        if (isIgnored || (removesDirectory && IsProtected(seen.Path)))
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
        else if (contents.Target is { } target)
        {
            await _files.SendLinkAsync(seen.Path, status, target);
        }
        else if (contents.File is { } file)
        {
            await ImportedDatabases.HoldAsync(_context, _sender, seen, file);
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

        bool isCreated = _sender.IsDirectory(seen.Path) || _sender.Held.Directories.Contains(seen.Path);
        if (old.Kind == TreeEntryKind.Free && !isCreated)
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
                || _tracker.IsUnwatched(seen.Path.Parent)
                || _sender.IsDirectory(seen.Path)
                || FindDisplacement(seen.Path, isDirectory: false) > 0
            )
            {
                return false;
            }

            long size = file.Stat().Size;
            if (size > _context.SmallFileBytes && !IsShortTail(seen, size))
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

    // A log that has just become large gets its one complete comparison while that is still cheap.
    private bool IsShortTail(in Observation seen, long size) =>
        (seen.IsAppendOnly || (size <= 2L * _context.SmallFileBytes && _tracker.NeedsPrefix(seen.Path)))
        && _context.Tree.TryFind(seen.Path, out TreeEntry entry)
        && size - entry.Size <= _context.SmallFileBytes;
}
