namespace Graft.Run.Files;

/// <summary>Tracks the paths that may differ from the tree during one run. Thread-safe.</summary>
/// <remarks>
/// A path stays dirty until a publication includes its last change. A round calls <see cref="Take"/>, reads the paths,
/// and repeats that until <see cref="FindDisturbance"/> shows that nothing changed while it was reading.
/// </remarks>
internal sealed partial class ChangeTracker : IDisposable
{
    // The time for which changes accumulate before a background round.
    private static readonly TimeSpan BackgroundDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ExpiryInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly SyncContext _context;
    private readonly DirectoryWatches _watches;
    private readonly Dictionary<TreePath, DirtyPath> _dirty = [];

    // The paths that have changed since the last take, and the numbers of the files that got a hard link.
    private HashSet<TreePath> _fresh = [];
    private HashSet<int> _linked = [];
    private long _sequence;
    private long _namesChangedAt;
    private (long Sequence, long TimeNs) _taken;

    // The timestamp of the first change since the last take.
    private long? _changedSince;
    private long _lastExpiry;
    private long _settledNs;

    internal ChangeTracker(SyncContext context)
    {
        _context = context;
        _watches = new DirectoryWatches(context.Local.CreateWatcher(), context.Time);
        Databases = new TrackedDatabases(context);
        _settledNs = context.NowNs - SyncContext.TimestampErrorNs;
        Reset();
    }

    internal TrackedDatabases Databases { get; }

    /// <summary>The sequence number up to which all changes are in the tree.</summary>
    internal long PublishedAt { get; private set; }

    /// <summary>A time before which all changes have been replicated.</summary>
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

    /// <inheritdoc cref="LinkedFiles.IsIncomplete"/>
    internal bool HasUnwatchedLinks
    {
        get
        {
            lock (_gate)
            {
                return _watches.Links.IsIncomplete;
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

            return _dirty.Count == 0 && !_watches.HasUnwatched;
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
                if (_dirty.Count == 0)
                {
                    _watches.Links.ExpireHints(TimeSpan.Zero);
                    _linked.Clear();
                }
            }

            if (_dirty.Count == 0 && !_watches.HasUnwatched)
            {
                _settledNs = Math.Max(_settledNs, _context.NowNs - SyncContext.TimestampErrorNs);
            }

            return _changedSince is { } since && _context.Time.GetElapsedTime(since) >= BackgroundDelay;
        }
    }

    /// <summary>Processes the queued events.</summary>
    internal void Refresh()
    {
        lock (_gate)
        {
            Drain();
        }
    }

    /// <summary>
    /// Returns the paths that may have changed since the previous call, and the numbers of the files that were linked.
    /// </summary>
    /// <param name="locate">Returns the paths at which the files with these inode numbers were last read.</param>
    internal ((TreePath Path, bool NeedsScan)[] Paths, HashSet<int> Linked) Take(
        Func<HashSet<ulong>, IEnumerable<TreePath>> locate
    )
    {
        lock (_gate)
        {
            long nowNs = _context.NowNs;
            Drain();
            Array.ForEach(_watches.TakeUnwatched(), MarkForScan);
            MarkSynced(locate);
            (TreePath, bool)[] paths = [.. _fresh.Select(path => (path, _dirty[path].ScanAt > _taken.Sequence))];
            HashSet<int> linked = _linked;
            (_fresh, _linked, _taken, _changedSince) = ([], [], (_sequence, nowNs), null);
            return (paths, linked);
        }
    }

    /// <summary>Processes events, and returns what has changed since the last take.</summary>
    internal Disturbance FindDisturbance()
    {
        lock (_gate)
        {
            if (!Planted.NoSecondDrain)
            {
                Drain();
            }

            return _namesChangedAt > _taken.Sequence ? Disturbance.Names
                : _fresh.Count + _linked.Count > 0 ? Disturbance.Contents
                : Disturbance.None;
        }
    }

    /// <summary>Records that the tree has all changes up to the last take.</summary>
    internal void Confirm()
    {
        lock (_gate)
        {
            PublishedAt = _taken.Sequence;
            _synced = _synced.Where(each => each.Value > PublishedAt).ToDictionary();
            foreach (TreePath path in _dirty.Keys)
            {
                if (!_fresh.Contains(path))
                {
                    _dirty.Remove(path);
                }
            }

            _watches.Links.ExpireHints(
                TimeSpan.FromTicks((_context.NowNs - _taken.TimeNs) / TimeSpan.NanosecondsPerTick)
            );
            _settledNs = Math.Max(_settledNs, _taken.TimeNs - SyncContext.TimestampErrorNs);
            if (_dirty.Capacity > 256 + (4 * _dirty.Count))
            {
                _dirty.TrimExcess();
            }
        }
    }

    /// <summary>Makes the next take return all unpublished changes again.</summary>
    /// <param name="scansAll">Whether any path of the tree may be wrong.</param>
    internal void Rewind(bool scansAll)
    {
        lock (_gate)
        {
            _fresh.UnionWith(_dirty.Keys);
            _taken.Sequence = PublishedAt;
            if (scansAll)
            {
                Reset();
            }
        }
    }

    internal Observation Observe(TreePath path, bool isScanned)
    {
        lock (_gate)
        {
            return new Observation(_dirty.GetValueOrDefault(path), _sequence, isScanned);
        }
    }

    /// <inheritdoc cref="DirectoryWatches.ListUnwatched"/>
    internal TreePath[] ListUnwatched(UnwatchedCause cause)
    {
        lock (_gate)
        {
            return _watches.ListUnwatched(cause);
        }
    }

    /// <summary>Watches a directory that is about to be listed.</summary>
    /// <returns>False if the directory may have moved since the last take, so that another scan will follow.</returns>
    internal bool TryWatch(TreePath directory, out bool isUnwatched)
    {
        lock (_gate)
        {
            int watch = _watches.Watch(directory);
            Drain();
            bool isInPlace = !NeedsScan(directory, _taken.Sequence);
            _watches.Bind(isInPlace ? watch : IFileWatcher.Missing, directory);
            isUnwatched = _watches.IsUnwatched(directory);
            return isInPlace;
        }
    }

    /// <summary>
    /// Watches a file itself if it may be written through another name. Only the thread of the rounds may call this.
    /// </summary>
    /// <returns>Whether earlier writes may have had no event for this path.</returns>
    internal bool WatchIfLinked(TreePath path, in LocalStatus status)
    {
        lock (_gate)
        {
            if (status.Kind != LocalKind.File || !_watches.Links.NeedsWatch(path, status))
            {
                return false;
            }
        }

        using ILocalFile? file = _context.Local.Open(path, isWritable: false);
        if (file is null)
        {
            return false;
        }

        ulong inode = file.Stat().Inode;
        CollectWatches();
        lock (_gate)
        {
            Drain();
            return _watches.Links.Watch(path, inode, file);
        }
    }

    /// <summary>Schedules a comparison of all of a file.</summary>
    internal void MarkForComparison(TreePath path)
    {
        lock (_gate)
        {
            Mark(path, new DirtyPath { ReplacedAt = Next });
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

    /// <summary>Returns whether a change without an event may have left a file's size and times unchanged.</summary>
    internal bool IsRecent(in LocalStatus status) => status.ChangedNs >= SettledNs;

    /// <summary>Returns whether a path is excluded, or belongs to a database.</summary>
    internal bool IsIgnored(TreePath path, bool isDirectory)
    {
        lock (_gate)
        {
            return Databases.Owns(path) || _context.IsExcluded(path, isDirectory);
        }
    }

    internal TreePath[] ListDirty(int countMax)
    {
        lock (_gate)
        {
            return [.. _dirty.Keys.Take(countMax)];
        }
    }

    // Returns whether a scan of the path or of a directory above it was requested after a sequence number.
    private bool NeedsScan(TreePath path, long sequence)
    {
        while (!path.IsEmpty && _dirty.GetValueOrDefault(path).ScanAt <= sequence)
        {
            path = path.Parent;
        }

        return !path.IsEmpty;
    }

    // A file with a single name needs no watch once its last writer is gone.
    private void CollectWatches()
    {
        WatchedFile[] files;
        lock (_gate)
        {
            files = _watches.Links.ListCollectable();
        }

        foreach (IGrouping<TreePath, WatchedFile> root in files.Where(HasOneName).GroupBy(static file => file.Root))
        {
            HashSet<ulong> written = [.. _context.Local.ListWritten(root.Key)];
            lock (_gate)
            {
                Drain();
                foreach (WatchedFile file in root.Where(file => !written.Contains(file.Inode)))
                {
                    _watches.Links.Remove(file.Watch);
                }
            }
        }

        bool HasOneName(WatchedFile file) =>
            !file.Paths.Any(path => _context.Local.Stat(path) is { Links: > 1 } status && status.Inode == file.Inode);
    }
}
