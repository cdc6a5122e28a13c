namespace Graft.DatabasePages;

// Turns inotify events and the supervisor's hints into dirty paths and pending moves.
internal sealed partial class ChangeTracker
{
    // Beyond these limits, the tracker forgets the details and scans the roots.
    private const int DirtyPathsMax = 2_000_000;
    private const int MovesMax = 100_000;

    private const int RemovalsMax = 100_000;
    private const int UnpairedMax = 1024;

    private readonly List<FileEvent> _events = [];

    // The paths that the application is about to delete, with the timestamp of the hint.
    private readonly Dictionary<TreePath, long> _removals = [];

    // The two halves of a rename aren't queued atomically (inotify(7)), so a second half can arrive in a later drain.
    private readonly Dictionary<uint, TreePath> _unpaired = [];

    // The promoted files whose contents the tree doesn't have yet, and when such a file was last released.
    private readonly HashSet<TreePath> _unsentDatabases = [];
    private long _unsentReleasedAt;

    /// <inheritdoc cref="IFileHints.Add"/>
    internal void AddHint(FileHint hint, int process, TreePath path)
    {
        lock (_gate)
        {
            // The hint's path is current, so renames that precede it must be processed first.
            Drain();
            switch (hint)
            {
                case FileHint.Promoted when _databases.Add(path):
                    // Makes the database's first commit wait for a round, after which no ordinary version is in flight.
                    Require(path);
                    if (MayHaveContents(path))
                    {
                        _unsentDatabases.Add(path);
                    }

                    break;
                case FileHint.Replicated when _unsentDatabases.Remove(path):
                    // Schedules a round for the deletions that have waited for this database.
                    _changedSince ??= _context.Time.GetTimestamp();
                    break;
                case FileHint.Released when _databases.Remove(path):
                    Release(path);
                    _unsentReleasedAt = _unsentDatabases.Remove(path) ? _sequence : _unsentReleasedAt;
                    break;
                case var _ when IsIgnored(path, isDirectory: false):
                    break;
                case FileHint.Opened or FileHint.OpenedToAppend:
                    bool wasAppendOnly = _writers.IsAppendOnly(path);
                    if (_writers.Add(path, process, hint == FileHint.OpenedToAppend, !_dirty.ContainsKey(path)))
                    {
                        // A hint can arrive late, after only the tail of the file was sent.
                        DirtyPath entry = Require(path);
                        entry.ModifiedAt = wasAppendOnly && hint == FileHint.Opened ? _sequence : entry.ModifiedAt;
                    }

                    break;
                case FileHint.Synced:
                    Require(path);
                    break;
                case FileHint.Removing when _dirty.GetValueOrDefault(path)?.DeferredSince is not null:
                    MarkDeleted(path);
                    break;
                case FileHint.Removing when _removals.Count < RemovalsMax:
                    _removals[path] = _context.Time.GetTimestamp();
                    break;
            }
        }
    }

    /// <summary>
    /// Returns whether a round may have skipped a file because it became a database, whose pages the tree doesn't have.
    /// The file's previous name may then be its only replicated copy.
    /// </summary>
    internal bool HasUnsentDatabase(Cut cut)
    {
        lock (_gate)
        {
            return _unsentReleasedAt > cut.Sequence || _unsentDatabases.Any(MayHaveContents);
        }
    }

    private bool MayHaveContents(TreePath database)
    {
        try
        {
            return _context.Local.Stat(database).Size > 0;
        }
        catch (IOException)
        {
            return true;
        }
    }

    private void Drain()
    {
        _watches.Drain(_events);
        Dictionary<uint, int>? targets = null;
        for (int i = 0; i < _events.Count; i++)
        {
            if (_events[i].Kind == FileEventKind.MovedTo)
            {
                (targets ??= [])[_events[i].Cookie] = i;
            }
        }

        for (int i = 0; i < _events.Count; i++)
        {
            FileEvent change = _events[i];
            IsUnmounted |= change.Kind == FileEventKind.Unmounted;
            if (
                change.Kind is FileEventKind.Overflow or FileEventKind.Unmounted
                || _moves.Count > MovesMax
                || _dirty.Count > DirtyPathsMax
            )
            {
                Reset();
            }
            else if (change.Kind == FileEventKind.MovedFrom && targets?.Remove(change.Cookie, out int target) == true)
            {
                OnMoved(FindPath(change), FindPath(_events[target]), change.IsDirectory);
            }
            else if (change.Kind != FileEventKind.MovedTo || targets!.ContainsKey(change.Cookie))
            {
                OnEvent(change);
            }
        }

        _events.Clear();
    }

    private TreePath? FindPath(in FileEvent change) =>
        _watches.PathOf(change) is { } path && !IsIgnored(path, change.IsDirectory) ? path : null;

    private void OnEvent(in FileEvent change)
    {
        if (change.Kind == FileEventKind.WatchRemoved)
        {
            _watches.Forget(change.Watch);
            return;
        }

        if (FindPath(change) is not { } path)
        {
            return;
        }

        switch (change.Kind)
        {
            case FileEventKind.Created when !change.IsDirectory:
                Mark(path).ModifiedAt = _sequence;
                _writers.MarkUncompared(path);
                Require(path.Parent);
                break;
            case FileEventKind.Created:
                OnMoved(null, path, isDirectory: true);
                break;
            case FileEventKind.Modified:
                DirtyPath written = Mark(path);
                written.ModifiedAt = written.WrittenAt = _sequence;
                break;
            case FileEventKind.Closed:
                Require(path).ClosedAt = _sequence;
                break;
            case FileEventKind.AttributesChanged:
                Mark(path);
                break;
            case FileEventKind.Deleted:
                Require(path.Parent);
                MarkDeleted(path);
                if (!_removals.Remove(path))
                {
                    (_dirty[path].DeferredSince, _hasDeferred) = (_context.Time.GetTimestamp(), true);
                }

                break;
            case FileEventKind.MovedFrom:
                if (_unpaired.Count == UnpairedMax)
                {
                    _unpaired.Clear();
                }

                _unpaired[change.Cookie] = path;
                OnMoved(path, null, change.IsDirectory);
                break;
            case FileEventKind.MovedTo:
                if (_unpaired.Remove(change.Cookie, out TreePath source))
                {
                    Require(source).DisplacedAt = _sequence;
                }

                OnMoved(null, path, change.IsDirectory);
                break;
        }
    }

    // Either path is null if it is outside the watched directories or ignored.
    private void OnMoved(TreePath? from, TreePath? to, bool isDirectory)
    {
        if (from is { } source && to is { } target && CanReplay(source, target, isDirectory))
        {
            AddMove(source, target, isDirectory);
            return;
        }

        if (from is { } left)
        {
            Require(left).DisplacedAt = _sequence;
            Require(left.Parent);
            _writers.MarkReplaced(left);
            if (isDirectory)
            {
                _watches.Remove(left);
            }
        }

        if (to is { } arrived)
        {
            MarkFound(arrived, isDirectory);
            Require(arrived.Parent);
        }
    }

    // A move must not affect an entry whose file hasn't reached its new place in the tree, nor touch a database.
    private bool CanReplay(TreePath from, TreePath to, bool isDirectory) =>
        !from.Overlaps(to)
        && FindDisplacement(from) == 0
        && FindDisplacement(to) == 0
        && !(
            isDirectory
            && (
                ContainsDatabase(from)
                || ContainsDatabase(to)
                || _dirty.Values.Any(entry =>
                    entry.IsDisplaced && (entry.Path.IsAtOrBelow(from) || entry.Path.IsAtOrBelow(to))
                )
            )
        );

    private void AddMove(TreePath from, TreePath to, bool isDirectory)
    {
        DirtyPath moved = Require(from);
        foreach (DirtyPath replaced in FindAtOrBelow(to, isDirectory))
        {
            // A write under the new name can be reported before the rename is.
            moved.ModifiedAt = replaced.ModifiedAt > replaced.SyncedAt ? _sequence : moved.ModifiedAt;
            (replaced.IsRetired, replaced.Successor) = (true, moved);
            _dirty.Remove(replaced.Path);
        }

        foreach (DirtyPath entry in FindAtOrBelow(from, isDirectory))
        {
            _dirty.Remove(entry.Path);
            entry.Path = entry.Path.Moved(from, to);
            (entry.ChangedAt, entry.RequiredAt, entry.MovedAt) = (_sequence, _sequence, _sequence);
            _dirty[entry.Path] = entry;
        }

        _writers.Move(from, to, isDirectory);
        DirtyPath vacated = Require(from);
        if (isDirectory)
        {
            // The scan finds what the new name no longer excludes, and what was not watched yet.
            _watches.Move(from, to);
            RequestScan(moved);
        }

        Require(from.Parent);
        Require(to.Parent);
        if (_moves is [.., var last] && last.Entry == moved && last.From == to)
        {
            // The file is back, or the kernel has reported the two halves of a RENAME_EXCHANGE.
            _moves.RemoveAt(_moves.Count - 1);
            (moved.LastMove, moved.PendingMoves) = (null, moved.PendingMoves - 1);
            moved.ModifiedAt = vacated.ModifiedAt = _sequence;
            RequestScan(vacated);
            RequestScan(moved);
        }
        else
        {
            _moves.Add(moved.LastMove = new PendingMove(from, to, moved, isDirectory));
            moved.PendingMoves++;
        }
    }

    private DirtyPath[] FindAtOrBelow(TreePath path, bool isDirectory) =>
        isDirectory ? [.. _dirty.Values.Where(entry => entry.Path.IsAtOrBelow(path))]
        : _dirty.TryGetValue(path, out DirtyPath? only) ? [only]
        : [];

    private void Release(TreePath database)
    {
        foreach (TreePath file in DatabaseCompanions.FilesOf(database))
        {
            Require(file).ModifiedAt = _sequence;
        }

        // The database is about to be renamed or deleted, and its sidecars must reach the tree before it does. An
        // event for a directory above it may have been processed already.
        Require(database).DisplacedAt = _sequence;
        for (TreePath parent = database.Parent; !parent.IsEmpty; parent = parent.Parent)
        {
            Require(parent);
        }
    }

    // Forgets everything that depends on an unbroken sequence of events.
    private void Reset()
    {
        _watches.ForgetAll();
        _writers.MarkAllReplaced();
        _scans.Clear();
        _moves.Clear();
        foreach (DirtyPath entry in _dirty.Values)
        {
            entry.IsRetired = true;
        }

        _dirty.Clear();
        Volatile.Write(ref _resetAt, ++_sequence);
        foreach (TreePath root in _context.Roots)
        {
            RequestScan(Require(root));
        }
    }

    private DirtyPath Mark(TreePath path)
    {
        if (!_dirty.TryGetValue(path, out DirtyPath? entry))
        {
            _dirty[path] = entry = new DirtyPath(path, _context.NowNs);
        }

        (entry.ChangedAt, entry.DeferredSince) = (++_sequence, null);
        _changedSince ??= _context.Time.GetTimestamp();
        return entry;
    }

    private DirtyPath Require(TreePath path)
    {
        DirtyPath entry = Mark(path);
        entry.RequiredAt = _sequence;
        return entry;
    }

    private void MarkDeleted(TreePath path) => Require(path).DeletedAt = _sequence;

    private void RequestScan(DirtyPath directory)
    {
        directory.ScanAt = directory.ChangedAt = directory.RequiredAt = ++_sequence;
        _scans.Enqueue(directory);
    }

    // A hint remains if its call failed or was a rename.
    private void ExpireRemovals()
    {
        foreach ((TreePath path, long timestamp) in _removals)
        {
            if (_context.Time.GetElapsedTime(timestamp) > DeletionPause)
            {
                _removals.Remove(path);
            }
        }
    }
}
