namespace Graft.DatabasePages;

/// <summary>Plans the deletions of one publication, and moves those of outside processes to the trash.</summary>
/// <param name="tree">The present tree.</param>
/// <param name="draft">The next state of the tree.</param>
/// <param name="tracker">The tracker.</param>
/// <param name="folder">The run's <see cref="Trash.Folder"/>.</param>
internal sealed class TrashPlan(ITreeReader tree, TreeDraft draft, ChangeTracker tracker, TreePath folder)
{
    private static readonly EntryAttributes OwnerOnly = new(0x1C0, 0, 0, 0);

    private readonly HashSet<TreePath> _prepared = [];

    /// <summary>The operations that create directories in the trash. They must precede all others.</summary>
    internal List<PlannedOperation> Directories { get; } = [];

    /// <summary>The number of entries that move to the trash.</summary>
    internal int MovedEntries { get; private set; }

    internal bool IsEmpty => MovedEntries + Directories.Count == 0;

    /// <summary>Returns the operations that remove an entry and everything inside it from its root.</summary>
    internal IEnumerable<PlannedOperation> PlanRemoval(TreePath path, TreeEntry entry)
    {
        List<Func<TreeBatch, bool>> operations = [];
        if (!TryMove(path, entry, operations))
        {
            operations.Add(batch => batch.TryAddDelete(path));
        }

        return operations.Select(operation => new PlannedOperation(path, operation));
    }

    // Moves what must be kept, and returns whether that is the whole entry.
    private bool TryMove(TreePath path, TreeEntry entry, List<Func<TreeBatch, bool>> operations)
    {
        TreePath target = folder.Child(path.Bytes.Span);
        bool isTaken = tree.TryFind(target, out TreeEntry earlier);
        bool isDirectory = entry.Kind == TreeEntryKind.Directory;
        if (!(isDirectory && isTaken) && CountIfAllKept(path, entry) is { } count)
        {
            Prepare(target.Parent, path.Parent);
            operations.Add(batch => batch.TryAddMove(path, target));
            MovedEntries += count;
            return true;
        }

        if (isDirectory && IsKept(path, entry))
        {
            Prepare(target, path);
        }
        else if (!isDirectory && isTaken && earlier.Kind != TreeEntryKind.Directory)
        {
            // The application has created the file again and deleted it, so no earlier version may return.
            operations.Add(batch => batch.TryAddDelete(target));
        }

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

    private bool IsKept(TreePath path, in TreeEntry entry) =>
        entry.Kind != TreeEntryKind.Database
        && folder.Bytes.Length + 1 + path.Bytes.Length <= TreePath.BytesMax
        && tracker.Removals.IsOutside(path)
        && !tracker.Databases.Owns(path);

    // The publication first moves out the entries that the draft has at another path.
    private IEnumerable<(TreePath Path, TreeEntry Entry)> ListRemaining(TreePath directory) =>
        tree.List(directory)
            .Select(child => (Path: directory.Child(child.Name), child.Entry))
            .Where(child => draft.FindByOrigin(child.Path) is null);

    private void Prepare(TreePath target, TreePath original)
    {
        if (
            !target.IsEmpty
            && _prepared.Add(target)
            && !(tree.TryFind(target, out TreeEntry found) && found.Kind == TreeEntryKind.Directory)
        )
        {
            Prepare(target.Parent, original.Parent);
            EntryAttributes attributes = tree.TryFind(original, out TreeEntry entry) ? entry.Attributes : OwnerOnly;
            Directories.Add(new(original, batch => batch.TryAddDirectory(target, attributes)));
        }
    }
}
