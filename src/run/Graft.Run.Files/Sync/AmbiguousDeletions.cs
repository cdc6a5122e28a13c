namespace Graft.Run.Files;

/// <summary>
/// Keeps the entries that either the application or an outside process has removed (<see cref="Remover.Hidden"/>). A
/// wipe restores them, because it may have deleted them itself, but a failover doesn't.
/// </summary>
/// <remarks>
/// The entries have numbered names in a directory of the trash that matches no root, so only this object knows their
/// paths, and the next run of any release discards them. Only the properties are thread-safe.
/// </remarks>
/// <param name="tree">The tree.</param>
/// <param name="time">The clock.</param>
internal sealed class AmbiguousDeletions(ITreeReader tree, TimeProvider time)
{
    /// <summary>The maximum number of bytes by which a path grows when its entry is kept.</summary>
    internal const int PrefixBytesMax = 48;

    /// <summary>The directory of the entries, relative to the trash. No root has = in its name.</summary>
    internal static readonly TreePath Directory = TreePath.Of("=");

    // Each quiet period has its own subdirectory, so that one operation deletes all of its entries.
    private readonly Queue<(long Period, long Number, TreePath Place, TreePath Path)> _entries = [];

    // For each path that has had another file, the number of the last entry that is older than that file.
    private readonly Dictionary<TreePath, long> _superseded = [];
    private readonly long _started = time.GetTimestamp();
    private long _oldestPeriod = long.MaxValue;
    private long _count;

    /// <summary>Whether some entries have been kept for a whole <see cref="Trash.QuietPeriod"/>.</summary>
    internal bool HasExpired => Volatile.Read(ref _oldestPeriod) < CurrentPeriod - 1;

    internal bool IsEmpty => Volatile.Read(ref _oldestPeriod) == long.MaxValue;

    private long CurrentPeriod => time.GetElapsedTime(_started).Ticks / Trash.QuietPeriod.Ticks;

    /// <summary>Returns an unused place for the entry that had a path, relative to the trash.</summary>
    internal TreePath Reserve(TreePath path)
    {
        long period = CurrentPeriod;
        TreePath place = Directory.Child(TreePath.Of($"{period:x}/{++_count:x}").Bytes.Span);
        _entries.Enqueue((period, _count, place, path));
        UpdateOldest();
        return place;
    }

    /// <summary>Records that a path has had a later file than those that are kept for it.</summary>
    internal void Supersede(TreePath path)
    {
        if (!IsEmpty)
        {
            _superseded[path] = _count;
        }
    }

    /// <summary>Plans the deletion of the expired entries, and forgets them.</summary>
    internal PlannedOperation[] TakeExpired()
    {
        HashSet<TreePath> directories = [];
        while (HasExpired)
        {
            directories.Add(Trash.PathOf(_entries.Dequeue().Place.Parent));
            UpdateOldest();
        }

        long oldest = IsEmpty ? long.MaxValue : _entries.Peek().Number;
        foreach ((TreePath path, _) in _superseded.Where(each => each.Value < oldest))
        {
            _superseded.Remove(path);
        }

        return
        [
            .. from path in directories
            where tree.TryFind(path, out _)
            select new PlannedOperation(default, batch => batch.TryAddDelete(path)),
        ];
    }

    /// <summary>Plans the moves that turn the entries into outside deletions, and forgets them.</summary>
    internal List<PlannedOperation> TakeAll(RenamedCopies renamed)
    {
        var layout = new TrashLayout(tree, isUndecided: false);
        Dictionary<TreePath, TreePath> moves = [];
        List<TreePath> reused = [];
        foreach ((_, long number, TreePath place, TreePath path) in _entries.Reverse())
        {
            // Directories are merged, but a file returns only in its latest version.
            if (
                layout.IsDirectory(place) is { } isDirectory
                && (isDirectory || number > _superseded.GetValueOrDefault(path))
            )
            {
                moves[place] = path;
            }
            else if (renamed.Contains(place))
            {
                moves[place] = path;
                reused.Add(place);
            }
        }

        layout.Follow([], moves, isOlder: true);
        reused.ForEach(place => layout.MoveAside(moves[place], place));
        Clear();
        return layout.Operations;
    }

    internal void Clear()
    {
        _entries.Clear();
        _entries.TrimExcess();
        _superseded.Clear();
        _superseded.TrimExcess();
        UpdateOldest();
    }

    private void UpdateOldest() =>
        Volatile.Write(ref _oldestPeriod, _entries.Count == 0 ? long.MaxValue : _entries.Peek().Period);
}
