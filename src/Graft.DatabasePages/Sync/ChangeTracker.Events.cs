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
    private TreePath? _remounted;

    private bool IsOverLimit => _moves.Count > MovesMax || Math.Max(_dirty.Count, _displaced.Count) > DirtyPathsMax;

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
                    break;
                case FileHint.Released when _databases.Remove(path):
                    Release(path);
                    break;
                case FileHint.Linked:
                    _watches.Links.AddHint(process);
                    if (!path.IsEmpty && !IsIgnored(path, isDirectory: false))
                    {
                        Require(path);
                    }

                    break;
                case var _ when IsIgnored(path, isDirectory: false):
                    break;
                case FileHint.Opened or FileHint.OpenedToAppend:
                    bool wasAppendOnly = _writers.IsAppendOnly(path);
                    bool isClosed = _dirty.GetValueOrDefault(path) is { } dirty && dirty.ClosedAt > dirty.SyncedAt;
                    if (_writers.Add(path, process, hint == FileHint.OpenedToAppend, isClosed))
                    {
                        // A hint can arrive late, after only the tail of the file was sent.
                        DirtyPath entry = Require(path);
                        entry.ModifiedAt = wasAppendOnly && hint == FileHint.Opened ? _sequence : entry.ModifiedAt;
                    }

                    break;
                case FileHint.Truncating:
                    // The call may not have happened yet, so no comparison can restore the shortcut for this writer.
                    bool wasLog = _writers.IsAppendOnly(path);
                    _writers.MarkOverwritten(path);
                    if (wasLog)
                    {
                        Require(path).ModifiedAt = _sequence;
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
            if (change.Kind is FileEventKind.Mounted or FileEventKind.Unmounted)
            {
                OnMountChanged(change);
            }
            else if (change.Kind == FileEventKind.Overflow || IsOverLimit)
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

    private void OnMountChanged(in FileEvent change)
    {
        if (_watches.PathOf(change) is not { } path || _context.IsExcluded(path, change.IsDirectory))
        {
            return;
        }

        // A new file system that hides no replicated file only needs a scan.
        bool hidesNothing =
            change.Kind == FileEventKind.Mounted
            && _context.Tree.TryFind(path, out TreeEntry entry) switch
            {
                true => entry.Kind == TreeEntryKind.Directory && _context.Tree.List(path).Count == 0,
                false => true,
            };
        _remounted ??= hidesNothing ? null : path;
        Reset();
    }

    private void OnEvent(in FileEvent change)
    {
        if (change.Kind == FileEventKind.WatchRemoved)
        {
            _watches.Forget(change.Watch);
            return;
        }

        if (_watches.Links.PathsOf(change.Watch) is { } names)
        {
            OnFileEvent(names, change.Kind);
            return;
        }

        if (FindPath(change) is not { } path)
        {
            return;
        }

        _watches.Links.ExpectRepetition(path, change.Kind);
        switch (change.Kind)
        {
            case FileEventKind.Created when !change.IsDirectory:
                DirtyPath created = Mark(path);
                created.ModifiedAt = created.CreatedAt = _sequence;
                _writers.MarkUncompared(path);
                Require(path.Parent);
                break;
            case FileEventKind.Created:
                OnMoved(null, path, isDirectory: true);
                break;
            case FileEventKind.Modified:
                OnWritten(path);
                break;
            case FileEventKind.Closed:
                OnClosed(path);
                break;
            case FileEventKind.AttributesChanged:
                Mark(path);
                break;
            case FileEventKind.Deleted:
                _watches.Links.RemovePath(path);
                bool wasInTree = !change.IsDirectory && IsInTree(path);
                Require(path.Parent);
                MarkDeleted(path);
                _dirty[path].WasInTree = wasInTree;
                DeferUnlessAnnounced(path);
                break;
            case FileEventKind.MovedFrom:
                if (_unpaired.Count == UnpairedMax)
                {
                    _unpaired.Clear();
                }

                _unpaired[change.Cookie] = path;
                OnMoved(path, null, change.IsDirectory);
                DeferUnlessAnnounced(path);
                break;
            case FileEventKind.MovedTo:
                if (_unpaired.Remove(change.Cookie, out TreePath source))
                {
                    Displace(source);
                }

                OnMoved(null, path, change.IsDirectory);
                break;
        }
    }

    private void DeferUnlessAnnounced(TreePath removed)
    {
        if (!_removals.Remove(removed))
        {
            (_dirty[removed].DeferredSince, _hasDeferred) = (_context.Time.GetTimestamp(), true);
        }
    }

    // Either path is null if it is outside the watched directories or ignored.
    private void OnMoved(TreePath? from, TreePath? to, bool isDirectory)
    {
        _watches.Links.RemovePath(from ?? default);
        if (from is { } source && to is { } target && CanReplay(source, target, isDirectory))
        {
            AddMove(source, target, isDirectory);
            return;
        }

        long createdAt = 0;
        if (from is { } left)
        {
            // The dirty path may still describe a file of an earlier directory with the same name.
            DirtyPath vacated = Displace(left);
            createdAt = !isDirectory && vacated.CreatedAt > _displaced.Find(left.Parent) ? vacated.CreatedAt : 0;
            Require(left.Parent);
            _writers.MarkReplaced(left);
            if (isDirectory)
            {
                _watches.Remove(left);
            }
        }

        if (to is { } arrived)
        {
            MarkFound(arrived, isDirectory, inode: 0, createdAt);
            Require(arrived.Parent);
        }
    }

    // A move must not affect an entry whose file hasn't reached its new place in the tree, nor touch a database.
    private bool CanReplay(TreePath from, TreePath to, bool isDirectory) =>
        !from.Overlaps(to)
        && !MayHoldDisplaced(from, isDirectory)
        && !MayHoldDisplaced(to, isDirectory)
        && !ContainsDatabase(to)
        && !(isDirectory && ContainsDatabase(from));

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
        long vacatedAt = Require(from).ChangedAt;
        if (isDirectory)
        {
            // The scan finds what the new name no longer excludes, and what was not watched yet.
            _watches.Move(from, to);
            RequestScan(moved);
        }

        Require(from.Parent);
        Require(to.Parent);
        int last =
            moved.LastMove?.From == to
                ? _moves.FindLastIndex(move =>
                    Affects(move, from, TreeScope.Subtree) || Affects(move, to, TreeScope.Subtree)
                )
                : -1;
        if (last >= 0 && _moves[last] == moved.LastMove)
        {
            // The file is back, or the kernel has reported the two halves of a RENAME_EXCHANGE. Renames in other
            // directories can come between the halves.
            _moves.RemoveAt(last);
            (moved.LastMove, moved.PendingMoves) = (null, moved.PendingMoves - 1);
            foreach (TreePath path in (TreePath[])[from, to])
            {
                DirtyPath entry = Displace(path);
                (entry.ModifiedAt, entry.FoundAt, entry.FoundInode, entry.CreatedAt) = (_sequence, _sequence, 0, 0);
                RequestScan(entry);
            }
        }
        else
        {
            _moves.Add(moved.LastMove = new PendingMove(from, to, moved, isDirectory) { VacatedAt = vacatedAt });
            moved.PendingMoves++;
        }
    }

    private DirtyPath[] FindAtOrBelow(TreePath path, bool isDirectory) =>
        isDirectory ? [.. _dirty.Values.Where(entry => entry.Path.IsAtOrBelow(path))]
        : _dirty.TryGetValue(path, out DirtyPath? only) ? [only]
        : [];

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

        // Any file may have moved, so the roots' displacements replace all others.
        _displaced.Resolve(_sequence);
        foreach (TreePath root in _context.Roots)
        {
            RequestScan(Displace(root));
        }

        // Scans skip databases, but the tree may still have a directory at the path of a new one.
        Array.ForEach(ListDatabases(), database => Require(database));
    }

    // Marks a path that has received a file from an unknown place.
    private void MarkFound(TreePath path, bool isDirectory, ulong inode, long createdAt = 0)
    {
        if (IsIgnored(path, isDirectory))
        {
            return;
        }

        DirtyPath entry = Require(path);
        (entry.ModifiedAt, entry.FoundAt, entry.FoundInode, entry.CreatedAt) = (_sequence, _sequence, inode, createdAt);
        _writers.MarkReplaced(path);
        if (isDirectory)
        {
            RequestScan(entry);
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
