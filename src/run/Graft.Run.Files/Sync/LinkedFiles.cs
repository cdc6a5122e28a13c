namespace Graft.Run.Files;

/// <summary>Watches the files that can be written through another name, or through none. Not thread-safe.</summary>
/// <remarks>
/// A directory's watch reports a write only under the name that was opened, and nothing for an <c>O_TMPFILE</c>
/// descriptor. A watch on the file itself reports all writes (inotify(7)). A path is added to its watch whenever it is
/// scanned or sent, which follows every rename. An outdated path only causes a needless comparison.
/// </remarks>
internal sealed class LinkedFiles(IFileWatcher watcher, TimeProvider time)
{
    internal const int WatchesMax = 4096;

    private const int CollectedMin = 256;

    // A hint precedes its call, so the file may get its new name this much later.
    private static readonly TimeSpan LinkTimeout = TimeSpan.FromSeconds(1);

    private readonly Dictionary<int, WatchedFile> _watches = [];
    private readonly Dictionary<ulong, int> _inodes = [];
    private readonly Dictionary<TreePath, int> _paths = [];

    // The timestamps of the hints, by the lower bits of the inode number.
    private readonly Dictionary<int, long> _hints = [];
    private int _additionsUntilCollection = CollectedMin;

    /// <summary>Whether some file has no watch because of a limit.</summary>
    internal bool IsIncomplete { get; private set; }

    /// <summary>Returns the number that a <see cref="FileHint.Linked"/> hint has for a file.</summary>
    internal static int NumberOf(ulong inode) => (int)(inode & int.MaxValue);

    internal void AddHint(int number) => _hints[number] = time.GetTimestamp();

    /// <summary>Forgets the hints of files that existed before a pass, which has sent them all.</summary>
    internal void ExpireHints(TimeSpan passDuration)
    {
        foreach ((int number, long timestamp) in _hints)
        {
            if (time.GetElapsedTime(timestamp) > passDuration + LinkTimeout)
            {
                _hints.Remove(number);
            }
        }
    }

    // The writes to a file that is a bind mount are reported to the directory of its source.
    internal bool NeedsWatch(TreePath path, in LocalStatus status) =>
        status.Links > 1
        || watcher.IsMountPoint(path)
        || _hints.ContainsKey(NumberOf(status.Inode))
        || (_inodes.Count > 0 && _inodes.ContainsKey(status.Inode));

    /// <summary>Returns whether the path is new to the file's watch.</summary>
    internal bool Watch(TreePath path, ulong inode, ILocalFile file)
    {
        _additionsUntilCollection--;
        bool hasRoom = _watches.Count < WatchesMax || _inodes.ContainsKey(inode);
        int watch = hasRoom ? watcher.Watch(file) : IFileWatcher.LimitReached;
        if (watch < 0)
        {
            IsIncomplete = true;
            return false;
        }

        bool isNew = _paths.GetValueOrDefault(path, IFileWatcher.Missing) != watch;
        RemovePath(path);
        _paths[path] = watch;
        _watches.TryAdd(watch, new WatchedFile(watch, path.Root, inode, []));
        _watches[watch].Paths.Add(path);
        _inodes[inode] = watch;
        return isNew;
    }

    /// <summary>Records that a path no longer leads to its file.</summary>
    internal void RemovePath(TreePath path)
    {
        if (_paths.Remove(path, out int watch))
        {
            _watches[watch].Paths.Remove(path);
        }
    }

    /// <summary>Returns the names of a watched file, or null if the watch isn't a file's.</summary>
    internal HashSet<TreePath>? PathsOf(int watch) => _watches.GetValueOrDefault(watch)?.Paths;

    /// <summary>Returns the names of the file with an inode number, or none if it has no watch.</summary>
    internal IEnumerable<TreePath> NamesOf(ulong inode) =>
        PathsOf(_inodes.GetValueOrDefault(inode, IFileWatcher.Missing)) ?? [];

    /// <summary>Returns copies of the watches that may be unnecessary, if it is time to check them.</summary>
    internal WatchedFile[] ListCollectable()
    {
        if (_additionsUntilCollection > 0)
        {
            return [];
        }

        _additionsUntilCollection = Math.Max(CollectedMin, _watches.Count / 4);
        return
        [
            .. _watches
                .Values.Where(file =>
                    !_hints.TryGetValue(NumberOf(file.Inode), out long hinted)
                    || time.GetElapsedTime(hinted) > LinkTimeout
                )
                .Where(file => !file.Paths.Any(watcher.IsMountPoint))
                .Select(static file => file with { Paths = [.. file.Paths] }),
        ];
    }

    internal void Remove(int watch)
    {
        watcher.Unwatch(watch);
        Forget(watch);
    }

    /// <summary>Gives up all watches, because a directory needs one.</summary>
    /// <returns>False if there were none.</returns>
    internal bool TryAbandon()
    {
        int[] watches = [.. _watches.Keys];
        Array.ForEach(watches, Remove);
        IsIncomplete |= watches.Length > 0;
        return watches.Length > 0;
    }

    internal void Forget(int watch)
    {
        if (!_watches.Remove(watch, out WatchedFile? file))
        {
            return;
        }

        foreach (TreePath path in file.Paths)
        {
            _paths.Remove(path);
        }

        if (_inodes.GetValueOrDefault(file.Inode) == watch)
        {
            _inodes.Remove(file.Inode);
        }
    }
}

/// <summary>A file with a watch of its own, and the names under which it has been seen.</summary>
internal sealed record WatchedFile(int Watch, TreePath Root, ulong Inode, HashSet<TreePath> Paths);
