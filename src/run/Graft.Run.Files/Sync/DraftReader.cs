namespace Graft.Run.Files;

/// <summary>Reads dirty paths into a <see cref="TreeDraft"/>. Not thread-safe.</summary>
/// <remarks>
/// Nothing here needs a stable file system. A path that changes during or after its read is dirty again, and the next
/// read corrects the draft.
/// </remarks>
internal sealed class DraftReader
{
    private const int SkippedMax = 20;

    private readonly SyncContext _context;
    private readonly ChangeTracker _tracker;
    private readonly FileStager _files;
    private readonly EntryInodes _inodes;

    // The paths to read, each with whether events for it may have been missed. Directories precede their contents.
    private readonly Dictionary<TreePath, bool> _pending = [];
    private readonly PriorityQueue<TreePath, (int Length, long Order)> _order = new();
    private readonly List<TreePath> _nextPass = [];
    private long _scheduled;
    private volatile TreePath[] _skipped = [];

    internal DraftReader(SyncContext context, ChangeTracker tracker, FileStager files, EntryInodes inodes)
    {
        (_context, _tracker, _files, _inodes) = (context, tracker, files, inodes);
        Origins = new DraftOrigins(context, tracker, inodes, Reschedule);
        Unwatched = new UnwatchedListings(context);
    }

    internal TreeDraft Draft { get; set; } = new();

    internal DraftOrigins Origins { get; }

    /// <summary>The directories without a watch that the current pass has listed.</summary>
    internal UnwatchedListings Unwatched { get; }

    /// <summary>The first failure of the current pass. The next pass tries that path again.</summary>
    internal IOException? Failure { get; private set; }

    /// <summary>Some of the sockets, FIFOs and devices that were found. May be read from any thread.</summary>
    internal IReadOnlyList<TreePath> Skipped => _skipped;

    /// <summary>Schedules the paths that have changed since the previous pass.</summary>
    internal void BeginPass()
    {
        if (_pending.Count == 0 && _pending.Capacity > 4096)
        {
            _pending.TrimExcess();
            _order.TrimExcess();
        }

        ((TreePath Path, bool NeedsScan)[] paths, HashSet<int> linked) = _tracker.Take(Locate);
        Array.ForEach(paths, each => Schedule(each.Path, each.NeedsScan));
        _nextPass.ForEach(path => Schedule(path, isScanned: true));
        _nextPass.Clear();
        Unwatched.Clear();
        Failure = null;

        // A file may have been renamed and read before the hint of its link arrived.
        foreach (DraftNode node in linked.Count > 0 ? Draft.Top.Walk() : [])
        {
            if (node.File is not null && linked.Contains(LinkedFiles.NumberOf(node.Status.Inode)))
            {
                Schedule(node.Path, isScanned: false);
            }
        }
    }

    /// <summary>Reads the next path, or returns false if the pass is complete.</summary>
    internal async ValueTask<bool> TryReadNextAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (!_order.TryDequeue(out TreePath path, out _))
        {
            return false;
        }

        _pending.Remove(path, out bool isScanned);
        try
        {
            if (await FindDirectoryAsync(path.Parent, cancellation) is { } parent)
            {
                await ReadAsync(parent, path, isScanned, cancellation);
            }
        }
        catch (IOException exception)
        {
            Failure ??= exception;
            _nextPass.Add(path);
        }

        return true;
    }

    internal void Schedule(TreePath path, bool isScanned)
    {
        if (!_pending.TryGetValue(path, out bool wasScanned))
        {
            _order.Enqueue(path, (path.Bytes.Length, ++_scheduled));
        }

        _pending[path] = isScanned || wasScanned;
    }

    private IEnumerable<TreePath> Locate(HashSet<ulong> inodes) =>
        Draft
            .Top.Walk()
            .Where(node => node.File is not null && inodes.Contains(node.Status.Inode))
            .Select(static node => node.Path)
            .Concat(inodes.Select(_inodes.Find).OfType<TreePath>().Select(Draft.Locate));

    // A pass that followed every rename might never end. After a rename, another pass is needed anyway.
    private void Reschedule(TreePath path)
    {
        if (_tracker.FindDisturbance() == Disturbance.Names)
        {
            _nextPass.Add(path);
        }
        else
        {
            Schedule(path, isScanned: true);
        }
    }

    private async ValueTask<DraftNode?> FindDirectoryAsync(TreePath path, CancellationToken cancellation)
    {
        DraftNode? node = Draft.Top;
        while (node is { Status.Kind: LocalKind.Directory } && node.Path != path)
        {
            int start = node.Path.IsEmpty ? 0 : node.Path.Bytes.Length + 1;
            var next = new TreePath(path.Bytes[..(start + new TreePath(path.Bytes[start..]).Root.Bytes.Length)]);
            if (node.Find(next) is null)
            {
                await ReadAsync(node, next, isScanned: false, cancellation);
            }

            node = node.Find(next);
        }

        return node is { Status.Kind: LocalKind.Directory, IsRemoved: false } ? node : null;
    }

    private async ValueTask ReadAsync(DraftNode parent, TreePath path, bool isScanned, CancellationToken cancellation)
    {
        Observation seen = _tracker.Observe(path, isScanned);
        LocalStatus status = _context.Local.Stat(path);
        TreeEntry old = default;
        bool isInherited =
            parent.InheritedPathOf(path) is { } inherited
            && _context.Tree.TryFind(inherited, out old)
            && Draft.FindByOrigin(inherited) is null;
        if (TryReadAbsent(parent, path, status, old))
        {
            return;
        }

        if (!path.IsValid)
        {
            throw new IOException(
                $"Could not replicate {_context.Local.Describe(path)}: the path is longer than "
                    + $"{TreePath.BytesMax} bytes."
            );
        }

        seen = _tracker.IncludeSync(seen, status.Inode);

        // A file with several names needs its own watch before its metadata can prove anything.
        if (_tracker.WatchIfLinked(path, status) && _tracker.IsRecent(status = _context.Local.Stat(path)))
        {
            seen = seen with { Changes = seen.Changes with { WrittenAt = long.MaxValue } };
        }

        if (status.Kind == LocalKind.Directory)
        {
            ReadDirectory(parent, path, status, old, isScanned);
        }
        else if (
            isScanned
            && isInherited
            && parent.Find(path) is null
            && seen.Changes == default
            && !_tracker.IsRecent(status)
            && _context.IsUnchanged(path, status, old)
        )
        {
            _inodes.Add(old, status);
        }
        else if (status.Kind == LocalKind.Link)
        {
            byte[]? target = _context.Local.ReadLink(path);
            Replace(parent, path, target is null ? default : status).Target = target;
        }
        else
        {
            await ReadFileAsync(parent, path, seen, cancellation);
        }
    }

    // Handles a path that has no contents to replicate.
    private bool TryReadAbsent(DraftNode parent, TreePath path, LocalStatus status, TreeEntry old)
    {
        bool isMissing = status.Kind is LocalKind.Missing or LocalKind.Special;
        bool wasDirectory = old.Kind == TreeEntryKind.Directory;
        bool isKept;
        if (_tracker.Databases.IsNew(path, _tracker.PublishedAt))
        {
            // SQLite may be writing the first transaction, which isn't committed yet.
            Replace(parent, path, status.Kind == LocalKind.File ? status with { Size = 0 } : default);
            return true;
        }

        if (_tracker.IsIgnored(path, isMissing ? wasDirectory : status.Kind == LocalKind.Directory))
        {
            isKept =
                parent.Origin == parent.Path
                && !_tracker.Databases.IsNew(DatabaseCompanions.DatabaseOf(path), _tracker.PublishedAt);
        }
        else if (wasDirectory && status.Kind != LocalKind.Directory && IsProtected(path))
        {
            isKept = true;
        }
        else if (isMissing)
        {
            isKept = false;
            if (status.Kind == LocalKind.Special && _skipped.Length < SkippedMax && !_skipped.Contains(path))
            {
                _skipped = [.. _skipped, path];
            }
        }
        else
        {
            return false;
        }

        Draft.Remove(parent.Find(path));
        if (!isKept && old.Kind != TreeEntryKind.Free)
        {
            Draft.Add(parent, path, origin: null);
        }

        return true;
    }

    // Only an outside process can remove a directory that has a database. The supervisor then ends the run.
    private bool IsProtected(TreePath directory) =>
        directory.IsRoot || _tracker.Databases.Paths.Any(database => database.IsAtOrBelow(directory));

    private DraftNode Replace(DraftNode parent, TreePath path, in LocalStatus status)
    {
        Draft.Remove(parent.Find(path));
        DraftNode node = Draft.Add(parent, path, origin: null);
        node.Status = status;
        return node;
    }

    private void ReadDirectory(DraftNode parent, TreePath path, LocalStatus status, TreeEntry old, bool isScanned)
    {
        DraftNode? node = parent.Find(path);
        if (
            node is null
            || (node.Status.Kind, node.Status.Inode) != (LocalKind.Directory, status.Inode)
            || Origins.HasLostOrigin(node, status)
        )
        {
            Draft.Remove(node);
            node = Origins.Add(Draft, parent, path, status, staged: null);
            if (!isScanned && (node?.Origin != path || !_inodes.Matches(old, status.Inode)))
            {
                Schedule(path, isScanned: true);
            }
        }

        node?.Status = status;
        if (node is not null && isScanned)
        {
            Scan(node);
        }
    }

    private void Scan(DraftNode directory)
    {
        // A file that is created after the listing and before the watch would never be noticed (inotify(7)).
        TreePath path = directory.Path;
        IReadOnlyList<byte[]>? names = Planted.ScanBeforeWatch ? _context.Local.List(path) : null;
        if (!_tracker.TryWatch(path, out bool isUnwatched))
        {
            return;
        }

        // The modification time may have changed before the watch was added.
        if (_context.Local.Stat(path) is { Kind: LocalKind.Directory } status && status.Inode == directory.Status.Inode)
        {
            directory.Status = status;
        }

        names ??= isUnwatched ? Unwatched.List(path) : _context.Local.List(path);
        IEnumerable<TreePath> children = (names ?? [])
            .Concat(directory.Origin is { } origin ? _context.Tree.List(origin).Select(static each => each.Name) : [])
            .Select(name => path.Child(name))
            .Concat(directory.Children?.Keys ?? Enumerable.Empty<TreePath>());
        foreach (TreePath child in children)
        {
            Schedule(child, isScanned: true);
        }
    }

    private async ValueTask ReadFileAsync(
        DraftNode parent,
        TreePath path,
        Observation seen,
        CancellationToken cancellation
    )
    {
        using ILocalFile? file = _context.Local.Open(path, isWritable: false);
        if (file is null)
        {
            // The file was deleted or replaced between two calls.
            Reschedule(path);
            return;
        }

        LocalStatus status = file.Stat();
        DraftNode? node = parent.Find(path);
        if (node?.File?.Inode != status.Inode || Origins.HasLostOrigin(node, status))
        {
            Draft.Remove(node);
            node = Origins.Add(Draft, parent, path, status, _files.Find(path, status.Inode));
        }

        if (node is not null)
        {
            node.File ??= _files.Add(path, status, node.Origin);
            (node.File.Node, node.Status) = (node, status);
            node.Status = await _files.UpdateAsync(node.File, path, file, seen, cancellation);
        }
    }
}
