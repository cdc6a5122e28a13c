namespace Graft.DatabasePages;

/// <summary>Plans the deletions of one publication, and moves those of outside processes to the trash.</summary>
/// <remarks>
/// The trash follows the application's deletions and renames in the same log entry, so that any node can restore it
/// without undoing them.
/// </remarks>
/// <param name="tree">The present tree.</param>
/// <param name="draft">The next state of the tree.</param>
/// <param name="tracker">The tracker.</param>
/// <param name="inodes">The inodes of the tree's entries.</param>
/// <param name="isUndecided">The value of <see cref="Trash.IsUndecided"/>.</param>
/// <param name="wasRefused">Whether the cluster may be full, so that final deletions must bypass the trash.</param>
internal sealed class TrashPlan(
    ITreeReader tree,
    TreeDraft draft,
    ChangeTracker tracker,
    EntryInodes inodes,
    bool isUndecided,
    bool wasRefused
)
{
    private static readonly EntryAttributes OwnerOnly = new(0x1C0, 0, 0, 0);

    // The directories that the moves need in the trash, and the paths there that the removals replace or delete.
    private readonly HashSet<TreePath> _prepared = [];
    private readonly HashSet<TreePath> _overwritten = [];

    // The paths whose entries in the trash are deleted or renamed, and the old path for each new one.
    private readonly HashSet<TreePath> _vacated = [];
    private readonly Dictionary<TreePath, TreePath> _renamed = [];

    // The later paths of each renamed directory that the draft doesn't move, and the old paths with their ancestors.
    private readonly Dictionary<TreePath, List<TreePath>> _copied = [];
    private readonly HashSet<TreePath> _aboveCopied = [];

    /// <summary>The operations that change only the trash. They must precede all others.</summary>
    internal List<PlannedOperation> Preparations { get; } = [];

    /// <summary>The paths for which <see cref="Preparations"/> create directories.</summary>
    internal List<TreePath> Directories { get; } = [];

    /// <summary>The number of entries that move to the trash.</summary>
    internal int MovedEntries { get; private set; }

    internal bool IsEmpty => MovedEntries + Directories.Count == 0;

    /// <summary>Applies the application's deletions and renames to the trash. Call this first.</summary>
    /// <param name="moved">The nodes that have moved, parents first.</param>
    /// <exception cref="BatchRefusedException">A path would be too long for the trash.</exception>
    internal void Follow(DraftNode[] moved)
    {
        if (!isUndecided && !tree.TryFind(TreePath.Trash, out _))
        {
            return;
        }

        FindCopied(moved);
        (TreePath From, TreePath To)[] carried =
        [
            .. moved
                .Select(static node => (From: node.Origin!.Value, To: node.Path))
                .Concat(_copied.Select(static each => (From: each.Key, To: each.Value[^1])))
                .Where(each => KindInTrash(each.From) == TreeEntryKind.Directory && CanCarry(each.From, each.To))
                .OrderBy(static each => each.To.Bytes.Length),
        ];

        // No root has = in its name.
        Dictionary<TreePath, TreePath> parking = carried
            .Index()
            .ToDictionary(static each => each.Item.From, static each => Trash.PathOf(TreePath.Of($"={each.Index:x}")));

        // Even a failed call proves that a file's name was in use again. A directory may have existed all along.
        TreePath[] removed =
        [
            .. from each in tracker.Removals.ListDeliberate()
            let kind = KindInTrash(each.Path)
            where kind != TreeEntryKind.Free && (each.IsCaptured || kind != TreeEntryKind.Directory)
            select each.Path,
        ];
        foreach (TreePath path in removed.Union(parking.Keys).OrderByDescending(static each => each.Bytes.Length))
        {
            _vacated.Add(path);
            Preparations.Add(
                parking.TryGetValue(path, out TreePath parked)
                    ? new(path, batch => batch.TryAddMove(Trash.PathOf(path), parked))
                    : new(path, batch => batch.TryAddDelete(Trash.PathOf(path)))
            );
        }

        foreach ((TreePath from, TreePath to) in carried)
        {
            Prepare(to.Parent, from.Parent);
            Preparations.Add(new(to, batch => batch.TryAddMove(parking[from], Trash.PathOf(to))));
            _renamed[to] = from;
        }
    }

    /// <summary>Returns whether a directory was renamed, although the draft doesn't move it.</summary>
    internal bool IsCopied(TreePath path) => _copied.ContainsKey(path);

    /// <summary>Returns the operations that remove entries and everything inside them from their roots.</summary>
    /// <exception cref="BatchRefusedException">A path would be too long for the trash.</exception>
    internal PlannedOperation[] PlanRemovals(List<(TreePath Path, TreeEntry Entry)> entries)
    {
        // After a rename, one removal may overwrite a directory that a later one needs, and the tree would refuse the
        // rest of the publication. The next attempt knows that directory from the start.
        PlannedOperation[] operations;
        do
        {
            _overwritten.Clear();
            MovedEntries = 0;
            operations = [.. entries.SelectMany(each => PlanRemoval(each.Path, each.Entry))];
        } while (_overwritten.Overlaps(_prepared));
        return operations;
    }

    private IEnumerable<PlannedOperation> PlanRemoval(TreePath path, TreeEntry entry)
    {
        List<Func<TreeBatch, bool>> operations = [];
        if (!TryMove(path, entry, operations))
        {
            operations.Add(batch => batch.TryAddDelete(path));
        }

        return operations.Select(operation => new PlannedOperation(path, operation));
    }

    private void FindCopied(DraftNode[] moved)
    {
        HashSet<TreePath> taken = [.. moved.Select(static node => node.Path)];
        foreach (
            (TreePath from, List<TreePath> names) in tracker.Removals.Renames.List(draft, inodes, tracker.Removals)
        )
        {
            if (draft.FindByOrigin(from) is not { IsMoved: true } && taken.Add(names[^1]))
            {
                _copied[from] = names;
                for (TreePath above = from; _aboveCopied.Add(above); )
                {
                    above = above.Parent;
                }
            }
        }
    }

    private bool CanCarry(TreePath from, TreePath to) =>
        to.Bytes.Length <= from.Bytes.Length
        || (
            CheckLength(to)
            && tree.List(Trash.PathOf(from)).All(child => CanCarry(from.Child(child.Name), to.Child(child.Name)))
        );

    // Returns whether the trash can hold a path. If it can't, the publication must wait until the deletions are final.
    private bool CheckLength(TreePath path)
    {
        int limit = TreePath.BytesMax - TreePath.Trash.Bytes.Length - 1;
        if (path.Bytes.Length > limit && isUndecided)
        {
            throw new BatchRefusedException(
                path,
                "An outside process has deleted it, and Graft can't keep a copy in case that was an accident, "
                    + "because the path is too long."
            )
            {
                Remedy = "Wait until the deletion is final, which normally takes 10 to 60 seconds.",
            };
        }

        return path.Bytes.Length <= limit;
    }

    // Moves what must be kept, and returns whether that is the whole entry.
    private bool TryMove(TreePath path, TreeEntry entry, List<Func<TreeBatch, bool>> operations)
    {
        TreePath last = Locate(path);
        bool isTaken = KindInTrash(last) != TreeEntryKind.Free;
        if (!IsKept(path, entry))
        {
            bool hasCopy = HasCopy(path);
            if (hasCopy || _aboveCopied.Contains(path))
            {
                foreach (
                    (TreePath Path, TreeEntry Entry) child in ListRemaining(path)
                        .Where(each => hasCopy || _aboveCopied.Contains(each.Path))
                )
                {
                    TryMove(child.Path, child.Entry, operations);
                }
            }

            if (isTaken && !hasCopy && FindOldPath(last) == path && !_prepared.Contains(last))
            {
                _overwritten.Add(last);
                operations.Add(batch => batch.TryAddDelete(Trash.PathOf(last)));
            }

            return false;
        }

        // The trash holds one entry per path, so a file gives way to a directory that other entries need.
        bool isMerged =
            _prepared.Contains(last)
            || (entry.Kind == TreeEntryKind.Directory && (isTaken || _overwritten.Contains(last)));
        if (!isMerged && CountIfAllKept(path, entry) is { } count)
        {
            Prepare(last.Parent, path.Parent);
            _overwritten.Add(last);
            operations.Add(batch => batch.TryAddMove(path, Trash.PathOf(last)));
            MovedEntries += count;
            return true;
        }

        Prepare(last, path);
        foreach ((TreePath Path, TreeEntry Entry) child in ListRemaining(path))
        {
            TryMove(child.Path, child.Entry, operations);
        }

        return false;
    }

    private int? CountIfAllKept(TreePath path, TreeEntry entry) =>
        IsKept(path, entry)
            ? ListRemaining(path).Aggregate((int?)1, (sum, child) => sum + CountIfAllKept(child.Path, child.Entry))
            : null;

    private bool IsKept(TreePath path, in TreeEntry entry)
    {
        // A renamed directory has no watch at first, and the application's hint may name an intermediate path.
        TreePath last = Locate(path);
        return (isUndecided || !wasRefused)
            && entry.Kind != TreeEntryKind.Database
            && !HasCopy(path)
            && !tracker.Databases.Owns(path)
            && (
                tracker.Removals.IsOutside(path, above =>
                    IsCopied(above) || draft.FindByOrigin(above) is { IsMoved: true }
                )
                ?? (
                    last == path
                    || (tracker.Removals.IsOutside(last) ?? (isUndecided && !WasDeletedBetweenRenames(path)))
                )
            )
            && CheckLength(last);
    }

    private bool WasDeletedBetweenRenames(TreePath path) =>
        _copied.Any(each =>
            path.Parent.IsAtOrBelow(each.Key)
            && each.Value.Exists(name =>
                tracker.Removals.IsOutside(name.Child(path.Bytes.Span[(each.Key.Bytes.Length + 1)..]), name.Equals)
                == false
            )
        );

    private TreePath Locate(TreePath path) =>
        _copied.Count == 0 || path.IsEmpty || draft.FindByOrigin(path) is { IsMoved: true } ? draft.Locate(path)
        : _copied.TryGetValue(path, out List<TreePath>? names) ? names[^1]
        : Locate(path.Parent).Child(path.Name.Span);

    // Returns whether an entry is deleted only because it is published again under a directory's new name.
    private bool HasCopy(TreePath path) =>
        IsCopied(path)
        || (
            _copied.Count > 0
            && Locate(path) is var last
            && last != draft.Locate(path)
            && FindNode(last) is { Status.Kind: not LocalKind.Missing }
        );

    private DraftNode? FindNode(TreePath path) => path.IsEmpty ? draft.Top : FindNode(path.Parent)?.Find(path);

    // The publication first moves out the entries that the draft has at another path.
    private IEnumerable<(TreePath Path, TreeEntry Entry)> ListRemaining(TreePath directory) =>
        tree.List(directory)
            .Select(child => (Path: directory.Child(child.Name), child.Entry))
            .Where(child => draft.FindByOrigin(child.Path) is null);

    // Takes the planned deletions and renames in the trash into account.
    private TreeEntryKind KindInTrash(TreePath path) =>
        FindOldPath(path) is { } old && tree.TryFind(Trash.PathOf(old), out TreeEntry entry)
            ? entry.Kind
            : TreeEntryKind.Free;

    private TreePath? FindOldPath(TreePath path) =>
        path.IsEmpty || _vacated.Count == 0 ? path
        : _renamed.TryGetValue(path, out TreePath origin) ? origin
        : FindOldPath(path.Parent)?.Child(path.Name.Span) is { } old && !_vacated.Contains(old) ? old
        : null;

    private void Prepare(TreePath path, TreePath original)
    {
        if (!_prepared.Add(path))
        {
            return;
        }

        Prepare(path.Parent, original.Parent);
        if (KindInTrash(path) != TreeEntryKind.Directory)
        {
            EntryAttributes attributes = tree.TryFind(original, out TreeEntry entry) ? entry.Attributes : OwnerOnly;
            Preparations.Add(new(path, batch => batch.TryAddDirectory(Trash.PathOf(path), attributes)));
            Directories.Add(path);
        }
    }
}
