namespace Graft.DatabasePages;

/// <summary>Tracks the paths that may differ from the tree during one run. Thread-safe.</summary>
/// <remarks>
/// Three namespaces are involved: the file system is ahead of the events that have been processed, and those are ahead
/// of the tree by the pending moves. Dirty paths and watches use the middle one. A reader therefore calls
/// <see cref="Observe"/>, opens the file, and then calls <see cref="Check"/> to learn whether a rename intervened.
/// </remarks>
internal sealed partial class ChangeTracker : IDisposable
{
    // The time for which changes accumulate before a background round.
    private static readonly TimeSpan BackgroundDelay = TimeSpan.FromMilliseconds(200);

    // Deletions by outside processes wait for this pause, so that an rm -rf of a root is recognized before it spreads.
    private static readonly TimeSpan DeletionPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DeletionDelayMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ExpiryInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly SyncContext _context;
    private readonly DirectoryWatches _watches;
    private readonly OpenWriters _writers;
    private readonly Dictionary<TreePath, DirtyPath> _dirty = [];
    private readonly Queue<DirtyPath> _scans = new();
    private readonly List<PendingMove> _moves = [];
    private readonly HashSet<TreePath> _databases;
    private readonly Func<TreePath, bool> _isDatabase;
    private long _sequence;

    // The sequence number of the last loss of events.
    private long _resetAt;

    // The timestamp of the first change since the last cut.
    private long? _changedSince;
    private long _lastExpiry;
    private bool _hasDeferred;
    private long _settledNs;

    internal ChangeTracker(SyncContext context)
    {
        _context = context;
        _watches = new DirectoryWatches(context.Local.CreateWatcher(), context.Time);
        _writers = new OpenWriters(context, path => Require(path));
        _databases =
        [
            .. context
                .Tree.ListDatabases()
                .Where(database => !context.IsExcluded(database, false))
                .Except(context.NewerDatabases),
        ];
        _isDatabase = _databases.Contains;
        _settledNs = context.NowNs - SyncContext.TimestampErrorNs;
        Reset();

        // The application hasn't started, so it has moved nothing.
        _displaced.Resolve(_sequence);
    }

    /// <summary>A time before which all changes have been replicated, except those of large open files.</summary>
    internal long SettledNs => Volatile.Read(ref _settledNs);

    /// <summary>Whether some directories have no watch, and must be scanned before each commit.</summary>
    internal bool HasUnwatched
    {
        get
        {
            lock (_gate)
            {
                return _watches.HasUnwatched;
            }
        }
    }

    /// <summary>A path whose files only seem to be deleted, because a file system was mounted or unmounted.</summary>
    internal TreePath? Remounted
    {
        get
        {
            lock (_gate)
            {
                return _remounted;
            }
        }
    }

    /// <summary>Whether deletions by outside processes are being delayed.</summary>
    internal bool HasDeferredDeletions
    {
        get
        {
            lock (_gate)
            {
                Drain();
                return _hasDeferred && _dirty.Values.Any(static entry => entry.DeferredSince is not null);
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _watches.Dispose();
        }
    }

    /// <summary>Returns whether a commit may proceed without a round.</summary>
    internal bool IsSettled()
    {
        lock (_gate)
        {
            if (!Planted.BarrierSkipsDrain)
            {
                Drain();
            }

            foreach (DirtyPath entry in _dirty.Values)
            {
                if (entry.DeferredSince is null && !IsExempt(entry))
                {
                    return false;
                }
            }

            return !_watches.HasUnwatched && _displaced.Count == 0;
        }
    }

    /// <summary>Processes events, and returns whether a background round is due.</summary>
    internal bool Poll()
    {
        lock (_gate)
        {
            Drain();
            if (_context.Time.GetElapsedTime(_lastExpiry) >= ExpiryInterval)
            {
                _lastExpiry = _context.Time.GetTimestamp();
                ExpireRemovals();
                ReleaseDeferred(isForced: false);
                if (_dirty.Count == 0)
                {
                    _watches.Links.ExpireHints(TimeSpan.Zero);
                }
            }

            if (_dirty.Count == 0 && !_watches.HasUnwatched)
            {
                _settledNs = Math.Max(_settledNs, _context.NowNs - SyncContext.TimestampErrorNs);
            }

            return _changedSince is { } since && _context.Time.GetElapsedTime(since) >= BackgroundDelay;
        }
    }

    /// <summary>Schedules the scans of the directories that have no watch.</summary>
    internal void BeginPass()
    {
        lock (_gate)
        {
            Drain();
            foreach (TreePath directory in _watches.TakeUnwatched())
            {
                // Any file may have left the directory. A later time would keep the round from ever resolving that.
                RequestScan(_displaced.Find(directory) == 0 ? Displace(directory) : Require(directory));
            }
        }
    }

    /// <summary>
    /// Includes the outside deletions in the next round, and the files of which only tails were sent.
    /// </summary>
    internal void BeginFlush()
    {
        lock (_gate)
        {
            Drain();
            ReleaseDeferred(isForced: true);
            Array.ForEach(_writers.ListAppendOnly(), MarkForComparison);
        }
    }

    /// <summary>Returns the next directory to scan, or otherwise all paths that are dirty at this instant.</summary>
    /// <remarks>With no scan outstanding, every file is either in the tree or has a dirty path.</remarks>
    internal (DirtyPath? Scan, Cut? Cut) ScanOrCut()
    {
        lock (_gate)
        {
            Drain();
            while (_scans.TryDequeue(out DirtyPath? directory))
            {
                if (directory is { IsRetired: false, NeedsScan: true })
                {
                    return (directory, null);
                }
            }

            // Checking a file's descriptors can require the file, which advances the sequence number.
            var cut = new Cut(0, [], []);
            foreach (DirtyPath entry in _dirty.Values.Where(static entry => entry.DeferredSince is null))
            {
                entry.CutFileCreatedAt = entry.CreatedAt;
                if (entry.RequiredAt > entry.SyncedAt)
                {
                    _writers.Prepare(entry);
                }

                if (IsExempt(entry))
                {
                    cut.Open.Add(entry);
                }
                else
                {
                    cut.Required.Add((entry, entry.Path));
                }
            }

            _changedSince = null;
            return (null, cut with { Sequence = _sequence });
        }
    }

    /// <summary>Watches a directory that is about to be listed.</summary>
    /// <returns>Null if the directory has moved, and is scheduled again.</returns>
    internal Observation? Watch(DirtyPath directory)
    {
        lock (_gate)
        {
            // The scan must count as later than any earlier confirmation of the directory.
            _sequence++;
            Observation seen = Describe(directory);
            int watch = IsIgnored(seen.Path, isDirectory: true) ? IFileWatcher.Missing : _watches.Watch(seen.Path);
            if (!IsScanValid(seen))
            {
                return null;
            }

            _watches.Bind(watch, seen.Path);
            return seen;
        }
    }

    /// <summary>Marks the subdirectories and changed files that a scan has found.</summary>
    internal void EndScan(in Observation seen, List<(TreePath Path, LocalStatus Status)> found)
    {
        lock (_gate)
        {
            if (!IsScanValid(seen))
            {
                return;
            }

            seen.Entry.ScannedAt = seen.Sequence;
            foreach ((TreePath path, LocalStatus status) in found)
            {
                bool mayBeReplaced = _dirty.GetValueOrDefault(path)?.ChangedAt > seen.Sequence;
                MarkFound(path, status.Kind == LocalKind.Directory, mayBeReplaced ? 0 : status.Inode);
            }
        }
    }

    /// <summary>Schedules a scan again after it has failed.</summary>
    internal void RetryScan(DirtyPath directory)
    {
        lock (_gate)
        {
            _scans.Enqueue(directory);
        }
    }

    /// <summary>Schedules a comparison of all of a file. Commits wait for it unless the file is open.</summary>
    internal void MarkForComparison(TreePath path)
    {
        lock (_gate)
        {
            Mark(path).ModifiedAt = _sequence;
            _writers.MarkUncompared(path);
        }
    }

    /// <summary>Adds a path that only the tree has to a cut, unless the path is dirty already.</summary>
    internal DirtyPath? MarkMissing(TreePath path, bool isDirectory, Cut cut)
    {
        lock (_gate)
        {
            if (_dirty.ContainsKey(path) || IsIgnored(path, isDirectory))
            {
                return null;
            }

            DirtyPath entry = Require(path);
            (entry.ChangedAt, entry.RequiredAt) = (cut.Sequence, cut.Sequence);
            entry.DeferredSince = _hasDeferred ? _context.Time.GetTimestamp() : null;
            return _hasDeferred ? null : entry;
        }
    }

    internal bool IsDirty(TreePath path)
    {
        lock (_gate)
        {
            Drain();
            return _dirty.ContainsKey(path);
        }
    }

    /// <summary>Returns whether a path is excluded, or belongs to a database.</summary>
    internal bool IsIgnored(TreePath path, bool isDirectory)
    {
        lock (_gate)
        {
            return _databases.Contains(path)
                || DatabaseCompanions.IsCompanion(path, _isDatabase)
                || _context.IsExcluded(path, isDirectory);
        }
    }

    internal TreePath[] ListDatabases()
    {
        lock (_gate)
        {
            return [.. _databases.Where(database => _context.Roots.Contains(database.Root))];
        }
    }

    internal bool ContainsDatabase(TreePath directory)
    {
        lock (_gate)
        {
            return _databases.Any(database => database.IsAtOrBelow(directory));
        }
    }

    /// <summary>Returns the state of a dirty path, or null if nothing is left to send.</summary>
    /// <param name="entry">The dirty path.</param>
    /// <param name="followsSuccessor">Whether to observe the file that has replaced this one.</param>
    internal Observation? Observe(DirtyPath entry, bool followsSuccessor)
    {
        lock (_gate)
        {
            while (followsSuccessor && entry.Successor is { } successor)
            {
                entry = successor;
            }

            return entry.IsRetired ? null : Describe(entry);
        }
    }

    /// <param name="seen">The observation.</param>
    /// <param name="cut">The cut of the current pass.</param>
    /// <param name="scope">The part of the tree that no pending move may affect.</param>
    internal ObservationCheck Check(in Observation seen, Cut cut, TreeScope scope)
    {
        TreePath path = seen.Path;
        lock (_gate)
        {
            Drain();
            if (IsStale(cut) || _displaced.Find(seen.Entry.Path) > cut.Sequence)
            {
                return ObservationCheck.Lost;
            }

            bool isRenamed =
                seen.Entry.IsRetired
                || seen.Entry.MovedAt > seen.Sequence
                || (scope != TreeScope.None && _moves.Exists(move => Affects(move, path, scope)));
            return isRenamed ? ObservationCheck.Renamed : ObservationCheck.Valid;
        }
    }

    /// <summary>Returns whether events were lost since a cut.</summary>
    internal bool IsStale(Cut cut) => Volatile.Read(ref _resetAt) > cut.Sequence;

    internal bool IsUnwatched(TreePath directory)
    {
        lock (_gate)
        {
            return _watches.IsUnwatched(directory);
        }
    }

    /// <summary>Records that the tree has the state that was read after an observation.</summary>
    /// <param name="seen">The observation.</param>
    /// <param name="isLarge">Whether the path is a large file.</param>
    /// <returns>Whether the file was written without being closed, and no writer is known.</returns>
    internal bool Confirm(in Observation seen, bool isLarge = false)
    {
        lock (_gate)
        {
            DirtyPath entry = seen.Entry;
            if (entry.IsRetired)
            {
                return false;
            }

            bool isWritten = entry.WrittenAt > entry.SyncedAt;
            bool isClosed = entry.ClosedAt > Math.Max(entry.SyncedAt, entry.WrittenAt);
            (entry.SyncedAt, entry.MarkedNs) = (Math.Max(entry.SyncedAt, seen.Sequence), seen.TimeNs);
            (entry.StreamedAt, entry.StreamOffset) = (0, 0);
            RetireIfClean(entry);

            // A later change may have replaced the file, or be an open that the writer's record must outlive.
            return entry.RequiredAt <= seen.Sequence
                && !_writers.Retain(entry.Path, isLarge, isClosed)
                && isWritten
                && !isClosed;
        }
    }

    /// <summary>Records that all required changes from before a time are in the tree.</summary>
    internal void EndPass(Cut cut, long startedNs)
    {
        lock (_gate)
        {
            if (IsStale(cut))
            {
                return;
            }

            _watches.Links.ExpireHints(TimeSpan.FromTicks((_context.NowNs - startedNs) / TimeSpan.NanosecondsPerTick));
            long oldest = _dirty
                .Values.Where(static entry => entry.StreamedAt == 0)
                .Aggregate(startedNs, static (time, entry) => Math.Min(time, entry.MarkedNs));
            _settledNs = Math.Max(_settledNs, oldest - SyncContext.TimestampErrorNs);
            if (_dirty.Count < 16 && _dirty.Capacity > 4096)
            {
                _dirty.TrimExcess();
            }
        }
    }

    internal TreePath[] ListDirty(int countMax)
    {
        lock (_gate)
        {
            return [.. _dirty.Keys.Take(countMax)];
        }
    }

    private static bool Affects(PendingMove move, TreePath path, TreeScope scope) =>
        scope == TreeScope.Subtree
            ? path.Overlaps(move.From) || path.Overlaps(move.To)
            : path.IsAtOrBelow(move.From) || path.IsAtOrBelow(move.To);

    private Observation Describe(DirtyPath entry) =>
        new(
            entry,
            entry.Path,
            _sequence,
            _context.NowNs,
            entry.ModifiedAt > entry.SyncedAt,
            entry.ClosedAt > entry.SyncedAt,
            _writers.IsAppendOnly(entry.Path),
            _databases.Contains(entry.Path),
            !entry.NeedsScan && entry.ScannedAt > entry.SyncedAt
        );

    private bool IsExempt(DirtyPath entry) =>
        entry.RequiredAt <= entry.SyncedAt
        && entry.PendingMoves == 0
        && !entry.NeedsScan
        && (Planted.BarrierTrustsCloseEvent || _writers.IsOpen(entry));

    private bool IsScanValid(in Observation seen)
    {
        Drain();
        DirtyPath entry = seen.Entry;
        long disturbedAt = Math.Max(Math.Max(entry.MovedAt, entry.ScanAt), _displaced.Find(entry.Path));
        if (entry.IsRetired || _resetAt > seen.Sequence || disturbedAt > seen.Sequence)
        {
            _scans.Enqueue(entry);
            return false;
        }

        return true;
    }

    private void RetireIfClean(DirtyPath entry)
    {
        if (entry is { IsRetired: false, PendingMoves: 0, NeedsScan: false } && entry.ChangedAt <= entry.SyncedAt)
        {
            entry.IsRetired = true;
            _dirty.Remove(entry.Path);
        }
    }

    private void ReleaseDeferred(bool isForced)
    {
        if (!_hasDeferred)
        {
            return;
        }

        DirtyPath[] deferred = [.. _dirty.Values.Where(static entry => entry.DeferredSince is not null)];
        _hasDeferred =
            !isForced
            && deferred.Length > 0
            && _context.Time.GetElapsedTime(deferred.Max(static entry => entry.DeferredSince!.Value)) < DeletionPause
            && _context.Time.GetElapsedTime(deferred.Min(static entry => entry.DeferredSince!.Value))
                < DeletionDelayMax;
        if (!_hasDeferred)
        {
            Array.ForEach(deferred, entry => MarkDeleted(entry.Path));
        }
    }
}
