namespace Graft.DatabasePages;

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
    private readonly bool _delays;

    // The paths whose entries in the trash are deleted.
    private readonly HashSet<TreePath> _removed = [];

    // The entries that need no deletion, and the directories that contain delayed ones.
    private readonly HashSet<TreePath> _handled = [];
    private readonly HashSet<TreePath> _aboveDelayed = [];

    /// <param name="context">The directories.</param>
    /// <param name="draft">The next state of the tree.</param>
    /// <param name="tracker">The tracker.</param>
    /// <param name="trash">The trash.</param>
    /// <param name="wasRefused">Whether the cluster may be full, so that final deletions must bypass the trash.</param>
    internal TrashPlan(SyncContext context, TreeDraft draft, ChangeTracker tracker, Trash trash, bool wasRefused)
    {
        (_tree, _draft, _tracker, _trash) = (context.Tree, draft, tracker, trash);
        bool isUndecided = trash.IsUndecided;
        (_keepsEntries, _delays) = (isUndecided || !wasRefused, context.HasOldMembers());
        Layout = new TrashLayout(_tree, isUndecided);
    }

    internal TrashLayout Layout { get; }

    /// <summary>The moves from the roots to the trash.</summary>
    internal List<PlannedOperation> Moves { get; } = [];

    /// <summary>The deletions, which follow the moves to <see cref="Trash.Ambiguous"/> in this list.</summary>
    internal List<PlannedOperation> Deletions { get; } = [];

    /// <summary>The missing paths that stay in their roots (<see cref="SyncContext.HasOldMembers"/>).</summary>
    internal List<TreePath> Delayed { get; } = [];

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

    /// <summary>Returns whether a file was renamed and then lost, so that a new file must not overwrite it.</summary>
    /// <remarks>Outside renames don't count, because an editor renames a file to a backup while saving it.</remarks>
    internal bool KeepsRenamed(TreePath file) =>
        History.Find(file, isDirectory: false)
            is { IsRenamed: true, IsRenamedOnlyFromOutside: false, IsReplaced: false } fate
        && fate.FindFileRemover(HasFile) == Remover.Outside;

    /// <param name="removed">The entries that leave their roots, with everything that remains inside them.</param>
    /// <param name="moved">The nodes that have moved.</param>
    /// <exception cref="BatchRefusedException">A path would be too long for the trash.</exception>
    internal void Plan(List<RemovedEntry> removed, DraftNode[] moved)
    {
        List<Kept> trashed = [];
        List<Kept> ambiguous = [];
        foreach ((TreePath path, TreeEntry entry, DraftNode node, bool isOverwritten) in removed)
        {
            List<Kept> kept = [];
            Collect(path, entry, Remover.Outside, kept, isOverwritten ? [] : ambiguous);
            KeptEntries += kept.Sum(static each => each.Count ?? 0);
            MustMoveFirst |= isOverwritten && kept.Count > 0;
            if (_delays && node.Status.Kind == LocalKind.Missing && kept.RemoveAll(TryDelay) > 0)
            {
                Delayed.Add(node.Path);
            }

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
        Array.ForEach(whole, kept => Layout.AddDirectory(kept.Last.Parent, kept.Path.Parent));
        foreach (Kept kept in whole.OrderByDescending(static each => each.IsDirectory))
        {
            PlanMove(kept.Path, kept.Last, kept.IsDirectory);
        }

        ambiguous.ForEach(PlanAmbiguous);
        foreach (RemovedEntry each in removed.Where(static each => !each.IsOverwritten))
        {
            PlanDeletion(each.Path);
        }
    }

    // Finds what must be kept of an entry. Returns the number of entries if they can all move together.
    private int? Collect(TreePath path, TreeEntry entry, Remover ofParent, List<Kept> kept, List<Kept> ambiguous)
    {
        // A renamed file returns under its published name, because the tree may lack the writes before the rename.
        bool isDirectory = entry.Kind == TreeEntryKind.Directory;
        TreePath last = isDirectory ? Locate(path) : Locate(path.Parent).Child(path.Name.Span);
        Remover remover = FindRemover(path, last, isDirectory, ofParent);
        if (remover != Remover.Outside && Layout.IsDirectory(path) == isDirectory)
        {
            RemoveFromTrash(path, remover);
        }

        bool isKept =
            remover == Remover.Outside
            && _keepsEntries
            && entry.Kind != TreeEntryKind.Database
            && (!HasSuccessor(last, isDirectory) || (!isDirectory && KeepsRenamed(path)))
            && !_tracker.Databases.Owns(path)
            && (last == path || !_tracker.IsIgnored(last, isDirectory))
            && Layout.CheckLength(last);
        (int first, int firstAmbiguous) = (kept.Count, ambiguous.Count);
        int? count = isKept ? 1 : null;
        foreach ((TreePath Path, TreeEntry Entry) child in ListRemaining(path))
        {
            int? inside = Collect(child.Path, child.Entry, remover, kept, ambiguous);
            count += inside is not null && kept[^1].Last == last.Child(child.Path.Name.Span) ? inside : null;
        }

        if (isKept)
        {
            kept.RemoveRange(first, count is null ? 0 : kept.Count - first);
            kept.Add(new Kept(path, last, isDirectory, count));
        }
        else if (
            remover == Remover.Hidden
            && _keepsEntries
            // A directory whose contents a failover restores must return with them.
            && kept.Count == first
            && (isDirectory || !HasSuccessor(last, isDirectory))
            && CountMovable(path, entry) is { } movable
        )
        {
            ambiguous.RemoveRange(firstAmbiguous, ambiguous.Count - firstAmbiguous);
            ambiguous.Add(new Kept(path, last, isDirectory, movable));
        }

        return count;
    }

    private Remover FindRemover(TreePath path, TreePath last, bool isDirectory, Remover ofParent) =>
        History.Find(path, isDirectory) switch
        {
            { Remover: { } remover } => remover,
            { IsRenamed: true } fate when !isDirectory => fate.FindFileRemover(HasFile),
            { IsRenamed: true } => _tracker.IsIgnored(last, isDirectory) ? Remover.Application : Remover.Outside,
            _ => ofParent == Remover.Application || _trash.IsReleased(path) ? Remover.Application : Remover.Outside,
        };

    private bool HasFile(TreePath path) =>
        HasSuccessor(path, isDirectory: false) || _tracker.IsIgnored(path, isDirectory: false);

    // Returns the number of entries at and below a path, or null if the trash can't hold them all.
    private int? CountMovable(TreePath path, TreeEntry entry) =>
        entry.Kind == TreeEntryKind.Database
        || _tracker.Databases.Owns(path)
        || path.Bytes.Length > TreePath.BytesMax - AmbiguousDeletions.PrefixBytesMax
            ? null
            : ListRemaining(path).Aggregate((int?)1, (count, child) => count + CountMovable(child.Path, child.Entry));

    // The hidden removal of a directory doesn't explain what outside processes have deleted from it before.
    private void RemoveFromTrash(TreePath path, Remover remover)
    {
        if (remover != Remover.Hidden || _tree.List(Trash.PathOf(path)).Count == 0)
        {
            _removed.Add(path);
        }
    }

    // A file that exists again keeps its new contents. It may also be the same file, in a renamed directory.
    private bool HasSuccessor(TreePath last, bool isDirectory) =>
        FindNode(last) is { Status.Kind: not LocalKind.Missing and var kind }
        && (kind == LocalKind.Directory) == isDirectory;

    private bool TryDelay(Kept kept)
    {
        if (kept.Last != _draft.Locate(kept.Path))
        {
            return false;
        }

        if (kept.Count is not null)
        {
            _handled.Add(kept.Path);
        }

        for (TreePath above = kept.Path; _aboveDelayed.Add(above); )
        {
            above = above.Parent;
        }

        return true;
    }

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

            if (isDirectory && fate.IsRenamed && !_removed.Contains(path))
            {
                directories.Add(path);
            }
        }

        var renamed = directories
            .Where(path => Layout.IsDirectory(path) == true)
            .ToDictionary(static path => path, Locate);
        Layout.Follow(_removed, renamed);
    }

    private void PlanAmbiguous(Kept kept)
    {
        TreePath place = _trash.Ambiguous.Reserve(kept.Last);
        Layout.AddDirectory(place.Parent, default);
        Deletions.Add(new(kept.Path, batch => batch.TryAddMove(kept.Path, Trash.PathOf(place))));
        _handled.Add(kept.Path);
        KeptEntries += kept.Count!.Value;
        KeptAmbiguous++;
    }

    private void PlanMove(TreePath path, TreePath last, bool isDirectory)
    {
        if (isDirectory && Layout.IsDirectory(last) == true)
        {
            foreach ((TreePath child, TreeEntry entry) in ListRemaining(path))
            {
                PlanMove(child, last.Child(child.Name.Span), entry.Kind == TreeEntryKind.Directory);
            }
        }
        else if (Layout.Reserve(last, path, isDirectory, isTaken: HasSuccessor(last, isDirectory)) is { } place)
        {
            Moves.Add(new(path, batch => batch.TryAddMove(path, Trash.PathOf(place))));
            _handled.Add(path);
        }
    }

    private void PlanDeletion(TreePath path)
    {
        if (_handled.Contains(path))
        {
            return;
        }

        if (!_aboveDelayed.Contains(path))
        {
            Deletions.Add(new(path, batch => batch.TryAddDelete(path)));
            return;
        }

        foreach ((TreePath child, _) in ListRemaining(path))
        {
            PlanDeletion(child);
        }
    }

    // Returns the last path that a directory had. The draft doesn't move one that is gone or mostly emptied.
    private TreePath Locate(TreePath directory) =>
        NameHistory.Trace(directory, each =>
            _draft.FindByOrigin(each) is { Status.Kind: LocalKind.Directory } node ? node.Path : History.Locate(each)
        );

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

/// <summary>An entry of the tree, the node in its place, and whether that node's operation replaces it.</summary>
internal readonly record struct RemovedEntry(TreePath Path, TreeEntry Entry, DraftNode Node, bool IsOverwritten);
