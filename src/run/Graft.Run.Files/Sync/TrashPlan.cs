namespace Graft.Run.Files;

/// <summary>Plans the removals of one publication, and keeps each entry that the application didn't remove.</summary>
/// <remarks>
/// The trash follows the application's deletions and renames in the same log entry, so that any node can restore it
/// without undoing them.
/// </remarks>
internal sealed class TrashPlan
{
    private readonly ITreeReader _tree;
    private readonly TreeDraft _draft;
    private readonly ChangeTracker _tracker;
    private readonly Trash _trash;
    private readonly bool _keepsEntries;

    // The published paths of the inode numbers that the draft's files have.
    private readonly Lazy<HashSet<TreePath?>> _seen;

    // The paths of the trash that the application has used again. Each entry is deleted, becomes ambiguous, or gets a
    // spare name.
    private readonly HashSet<TreePath> _removed = [];
    private readonly HashSet<TreePath> _doubted = [];
    private readonly HashSet<TreePath> _reused = [];

    // The entries that need no deletion.
    private readonly HashSet<TreePath> _handled = [];

    /// <param name="context">The directories.</param>
    /// <param name="draft">The next state of the tree.</param>
    /// <param name="tracker">The tracker.</param>
    /// <param name="inodes">The inodes of the tree's entries.</param>
    /// <param name="trash">The trash.</param>
    /// <param name="wasRefused">Whether the cluster may be full, so that final deletions must bypass the trash.</param>
    internal TrashPlan(
        SyncContext context,
        TreeDraft draft,
        ChangeTracker tracker,
        EntryInodes inodes,
        Trash trash,
        bool wasRefused
    )
    {
        (_tree, _draft, _tracker, _trash) = (context.Tree, draft, tracker, trash);
        _seen = new(() =>
            [.. from node in draft.Top.Walk() where node.File is not null select inodes.Find(node.Status.Inode)]
        );
        bool isUndecided = trash.IsUndecided;
        _keepsEntries = isUndecided || !wasRefused;
        Layout = new TrashLayout(_tree, isUndecided);
    }

    internal TrashLayout Layout { get; }

    /// <summary>The moves from the roots to the trash.</summary>
    internal List<PlannedOperation> Moves { get; } = [];

    /// <summary>The moves to <see cref="Trash.Ambiguous"/> that must share a log entry with the new contents.</summary>
    internal List<PlannedOperation> Displacements { get; } = [];

    /// <summary>The sources and targets of all moves to <see cref="Trash.Ambiguous"/>.</summary>
    internal Dictionary<TreePath, TreePath> AmbiguousTargets { get; } = [];

    /// <summary>The deletions, which follow the moves to <see cref="Trash.Ambiguous"/> in this list.</summary>
    internal List<PlannedOperation> Deletions { get; } = [];

    /// <summary>The number of removed entries that stay in the tree.</summary>
    internal int KeptEntries { get; private set; }

    /// <summary>Whether the publication's contents would overwrite an entry unless it has moved before.</summary>
    internal bool MustMoveFirst { get; private set; }

    /// <summary>Whether nothing is added to the trash.</summary>
    internal bool IsEmpty => Moves.Count + Layout.Directories.Count + KeptAmbiguous == 0;

    /// <summary>Whether the trash gets entries that a failover restores.</summary>
    internal bool KeepsOutside =>
        Moves.Count > 0
        || Layout.Directories.Exists(static path => !path.IsEmpty && path.Root != AmbiguousDeletions.Directory);

    private int KeptAmbiguous { get; set; }

    private NameHistory History => _tracker.Removals.History;

    /// <summary>Returns whether a file may have been renamed and lost, so that no file may overwrite it.</summary>
    internal bool KeepsRenamed(TreePath file) =>
        JudgeFile(file, LocateFile(HomeOf(file)), Remover.Outside) is (not Remover.Application, bool isRenamed)
        && (isRenamed || HomeOf(file) != file);

    /// <param name="removed">The entries that leave their roots, with everything that remains inside them.</param>
    /// <param name="moved">The nodes that have moved.</param>
    /// <exception cref="BatchRefusedException">A path would be too long for the trash.</exception>
    internal void Plan(List<RemovedEntry> removed, DraftNode[] moved)
    {
        List<Kept> trashed = [];
        List<(Kept Entry, List<PlannedOperation> Operations)> ambiguous = [];
        foreach ((TreePath path, TreeEntry entry, bool isOverwritten) in removed)
        {
            (List<Kept> kept, List<Kept> doubted) = ([], []);
            Collect(path, entry, Remover.Outside, kept, doubted);
            ambiguous.AddRange(doubted.Select(each => (each, isOverwritten ? Displacements : Deletions)));
            KeptEntries += kept.Sum(static each => each.Count ?? 0);
            MustMoveFirst |= isOverwritten && kept.Count + doubted.Count > 0;
            trashed.AddRange(kept);
        }

        if (_trash.Exists)
        {
            Follow(moved);
        }

        // This order creates every directory that some entry needs before another entry can take its place.
        foreach (Kept kept in trashed.Where(static each => each.Count is null))
        {
            Layout.AddDirectory(kept.Last, kept.Path);
        }

        Kept[] whole = [.. trashed.Where(static each => each.Count is not null)];
        Array.ForEach(whole, kept =>
            Layout.AddDirectory(kept.Last.Parent, (kept.IsDirectory ? kept.Path : HomeOf(kept.Path)).Parent)
        );
        foreach (Kept kept in whole.OrderByDescending(static each => each.IsDirectory))
        {
            PlanMove(kept.Path, kept.Last, kept.IsDirectory);
        }

        ambiguous.ForEach(each => PlanAmbiguous(each.Entry, each.Operations));
        Deletions.AddRange(
            from each in removed
            where !each.IsOverwritten && !_handled.Contains(each.Path)
            select new PlannedOperation(each.Path, batch => batch.TryAddDelete(each.Path))
        );
    }

    // Finds what must be kept of an entry. A directory moves together with its contents if they all share its fate.
    private void Collect(TreePath path, TreeEntry entry, Remover ofParent, List<Kept> kept, List<Kept> ambiguous)
    {
        // A renamed file returns under its published name, because the tree may lack the writes before the rename.
        bool isDirectory = entry.Kind == TreeEntryKind.Directory;
        TreePath last = isDirectory ? Locate(path) : LocateFile(HomeOf(path));
        (Remover remover, bool isRenamed) = isDirectory
            ? (FindRemover(History.Find(path, isDirectory), last, isDirectory, ofParent), false)
            : JudgeFile(path, last, ofParent);
        bool isNeeded = isRenamed || !HasSuccessor(last, isDirectory);
        if ((isRenamed || (!isDirectory && HomeOf(path) != path)) && remover != Remover.Application)
        {
            _trash.Renamed.Add(entry);
        }

        if (!isDirectory)
        {
            _trash.Ambiguous.Supersede(path);
        }

        if (remover != Remover.Outside && Layout.IsDirectory(path) == isDirectory)
        {
            RemoveFromTrash(path, isDirectory ? remover : Remover.Application);
        }

        bool isKept =
            remover == Remover.Outside
            && _keepsEntries
            && entry.Kind != TreeEntryKind.Database
            && isNeeded
            && !_tracker.Databases.Owns(path)
            && (last == path || !_tracker.IsIgnored(last, isDirectory))
            && Layout.CheckLength(last);
        (int first, int firstAmbiguous) = (kept.Count, ambiguous.Count);
        int? count = isKept ? 1 : null;
        int? ambiguousCount = remover == Remover.Hidden && (isDirectory || isNeeded) ? 1 : null;
        foreach ((TreePath Path, TreeEntry Entry) child in ListRemaining(path))
        {
            Collect(child.Path, child.Entry, remover, kept, ambiguous);
            bool isReused = IsNameReused(last.Child(child.Path.Name.Span), child.Entry.Kind == TreeEntryKind.Directory);
            count += isReused ? null : CountInPlace(kept, child.Path);
            ambiguousCount += CountInPlace(ambiguous, child.Path);
        }

        if (isKept)
        {
            kept.RemoveRange(first, count is null ? 0 : kept.Count - first);
            kept.Add(new Kept(path, last, isDirectory, count));
        }
        else if (
            (ambiguousCount is not null || ambiguous.Count > firstAmbiguous)
            && _keepsEntries
            && entry.Kind != TreeEntryKind.Database
            && !_tracker.Databases.Owns(path)
            && path.Bytes.Length <= TreePath.BytesMax - AmbiguousDeletions.PrefixBytesMax
        )
        {
            ambiguous.RemoveRange(firstAmbiguous, ambiguousCount is null ? 0 : ambiguous.Count - firstAmbiguous);
            ambiguous.Add(new Kept(path, last, isDirectory, ambiguousCount));
        }

        int? CountInPlace(List<Kept> list, TreePath child) =>
            list is [.., var latest] && latest.Path == child && latest.Last == last.Child(child.Name.Span)
                ? latest.Count
                : null;
    }

    // A file is ambiguous if the hints and events fit both an outside deletion and its removal by the application.
    private (Remover Remover, bool IsRenamed) JudgeFile(TreePath path, TreePath last, Remover ofParent)
    {
        EntryFate fate = History.Find(path, isDirectory: false);
        if (
            fate is { IsRenamed: false, Remover: not Remover.Application }
            && _draft.Moved.Contains(path)
            && HasSuccessor(last, isDirectory: false)
        )
        {
            // A missed rename may have preceded the new file at the path.
            return (Remover.Hidden, true);
        }

        bool isRenamed = fate.IsTargetUnknown || (fate.IsRenamed && fate.Path != last);

        // A file that the application has deleted stands in for its replacement only at its own path.
        Remover remover =
            fate.IsUnlinked && isRenamed ? Remover.Application : FindRemover(fate, last, isDirectory: false, ofParent);
        bool isAmbiguous = remover == Remover.Outside && (MayExist() || (isRenamed && LooksSaved()));
        return (isAmbiguous ? Remover.Hidden : remover, isRenamed);

        bool MayExist() => fate.IsTargetUnknown && _seen.Value.Contains(path);

        // An editor renames a file to a backup, writes the new version and deletes the backup.
        bool LooksSaved() =>
            (fate.IsReplaced || fate.IsRenamedOnlyFromOutside) && HasSuccessor(last, isDirectory: false);
    }

    private Remover FindRemover(EntryFate fate, TreePath last, bool isDirectory, Remover ofParent) =>
        fate switch
        {
            { Remover: { } remover } => remover,
            { IsRenamed: true } when !isDirectory => fate.FindFileRemover(HasFile),
            { IsRenamed: true } => _tracker.IsIgnored(last, isDirectory) ? Remover.Application : Remover.Outside,
            _ => ofParent == Remover.Application ? Remover.Application : Remover.Outside,
        };

    private bool HasFile(TreePath path) =>
        HasSuccessor(path, isDirectory: false) || _tracker.IsIgnored(path, isDirectory: false);

    // The removal of a directory doesn't explain what outside processes have deleted from it before.
    private void RemoveFromTrash(TreePath path, Remover remover)
    {
        bool hasContents = _tree.List(Trash.PathOf(path)).Count > 0;
        bool isDoubted = Layout.IsDirectory(path) == true ? hasContents : remover == Remover.Hidden;
        if (!hasContents || remover != Remover.Hidden)
        {
            (
                _trash.Renamed.Contains(path) ? _reused
                : isDoubted && _keepsEntries ? _doubted
                : _removed
            ).Add(path);
        }
    }

    // A file that exists again keeps its new contents. It may also be the same file, in a renamed directory.
    private bool HasSuccessor(TreePath last, bool isDirectory) =>
        FindNode(last) is { } node
            ? node.Status.Kind != LocalKind.Missing && (node.Status.Kind == LocalKind.Directory) == isDirectory
            : FindOrigin(last) is { } origin
                && _tree.TryFind(origin, out TreeEntry entry)
                && (entry.Kind == TreeEntryKind.Directory) == isDirectory;

    // A file that returns at such a path would seem to undo the application's deletion.
    private bool IsNameReused(TreePath last, bool isDirectory) => !isDirectory && History.WasDeletedAt(last);

    // Returns the path in the present tree of the entry that the draft has or inherits at a path.
    private TreePath? FindOrigin(TreePath path) =>
        FindNode(path) is { } node ? node.Origin
        : FindOrigin(path.Parent)?.Child(path.Name.Span) is { } origin && _draft.FindByOrigin(origin) is null ? origin
        : null;

    // Applies the application's deletions and all renames to the trash.
    private void Follow(DraftNode[] moved)
    {
        HashSet<TreePath> directories =
        [
            .. from node in moved where node.Status.Kind == LocalKind.Directory select node.Origin!.Value,
        ];
        foreach ((TreePath path, bool isDirectory) in History.Origins)
        {
            if (Layout.IsDirectory(path) != isDirectory)
            {
                continue;
            }

            // The rename of a file shows that its name was in use again.
            EntryFate fate = History.Find(path, isDirectory);
            if (fate.Remover is not null || (fate.IsRenamed && !isDirectory))
            {
                RemoveFromTrash(path, fate.Remover ?? Remover.Application);
            }

            if (isDirectory && fate.IsRenamed && !_removed.Contains(path) && !_doubted.Contains(path))
            {
                directories.Add(path);
            }
        }

        var renamed = directories
            .Where(path => Layout.IsDirectory(path) == true)
            .ToDictionary(static path => path, Locate);
        foreach (TreePath path in _doubted.Except(_removed).Where(path => !renamed.ContainsKey(path)))
        {
            renamed[path] = _trash.Ambiguous.Reserve(
                Layout.IsDirectory(path) == true ? Locate(path) : LocateFile(path)
            );
        }

        Layout.Follow(_removed, renamed);
        foreach (TreePath path in _trash.Renamed.List())
        {
            TreePath last = LocateFile(path);
            if (_reused.Contains(path) || HasSuccessor(last, isDirectory: false))
            {
                Layout.MoveAside(last, path);
            }
        }
    }

    private void PlanAmbiguous(Kept kept, List<PlannedOperation> operations)
    {
        TreePath place = _trash.Ambiguous.Reserve(kept.Last);
        Layout.AddDirectory(place.Parent, default);
        KeptAmbiguous++;
        if (kept.Count is not { } count)
        {
            // An empty directory keeps the attributes.
            Layout.AddDirectory(place, kept.Path);
            return;
        }

        if (!kept.IsDirectory && HasSuccessor(kept.Last, isDirectory: false))
        {
            _trash.Ambiguous.Supersede(kept.Last);
        }

        operations.Add(new(kept.Path, batch => batch.TryAddMove(kept.Path, Trash.PathOf(place))));
        AmbiguousTargets[kept.Path] = Trash.PathOf(place);
        _handled.Add(kept.Path);
        KeptEntries += count;
    }

    private void PlanMove(TreePath path, TreePath last, bool isDirectory)
    {
        bool isTaken = HasSuccessor(last, isDirectory) || IsNameReused(last, isDirectory);
        if (isDirectory && Layout.IsDirectory(last) == true)
        {
            foreach ((TreePath child, TreeEntry entry) in ListRemaining(path))
            {
                PlanMove(child, last.Child(child.Name.Span), entry.Kind == TreeEntryKind.Directory);
            }
        }
        else if (Layout.Reserve(last, path, isDirectory, isTaken) is { } place)
        {
            Moves.Add(new(path, batch => batch.TryAddMove(path, Trash.PathOf(place))));
            _handled.Add(path);
        }
    }

    // Returns the last path that a directory had. The draft doesn't move one that is gone or mostly emptied.
    private TreePath Locate(TreePath directory) =>
        NameHistory.Trace(directory, each =>
            _draft.FindByOrigin(each) is { Status.Kind: LocalKind.Directory } node ? node.Path : History.Locate(each)
        );

    // Returns the published path under which a file is kept.
    private TreePath HomeOf(TreePath file) => History.Find(file, isDirectory: false).Home ?? file;

    private TreePath LocateFile(TreePath file) => Locate(file.Parent).Child(file.Name.Span);

    private DraftNode? FindNode(TreePath path) => path.IsEmpty ? _draft.Top : FindNode(path.Parent)?.Find(path);

    // The publication first moves out the entries that the draft has at another path.
    private IEnumerable<(TreePath Path, TreeEntry Entry)> ListRemaining(TreePath directory) =>
        _tree
            .List(directory)
            .Select(child => (Path: directory.Child(child.Name), child.Entry))
            .Where(child => _draft.FindByOrigin(child.Path) is null);

    // Count includes the contents. It is null for a directory whose contents are handled separately.
    private readonly record struct Kept(TreePath Path, TreePath Last, bool IsDirectory, int? Count);
}

/// <summary>An entry of the tree, and whether the operation of the node in its place replaces it.</summary>
internal readonly record struct RemovedEntry(TreePath Path, TreeEntry Entry, bool IsOverwritten);
