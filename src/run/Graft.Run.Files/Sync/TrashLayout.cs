namespace Graft.Run.Files;

/// <summary>Plans one publication's changes inside the trash, and resolves conflicts between paths.</summary>
/// <remarks>Paths are relative to the trash.</remarks>
/// <param name="tree">The present tree.</param>
/// <param name="isUndecided">The value of <see cref="Trash.IsUndecided"/>.</param>
internal sealed class TrashLayout(ITreeReader tree, bool isUndecided)
{
    private static readonly EntryAttributes OwnerOnly = new(0x1C0, 0, 0, 0);

    private Slot? _top = Load(tree, TreePath.Trash);

    /// <summary>The operations, which must precede all others of the publication.</summary>
    internal List<PlannedOperation> Operations { get; } = [];

    /// <summary>The paths for which <see cref="Operations"/> create directories.</summary>
    internal List<TreePath> Directories { get; } = [];

    /// <summary>Returns whether the entry at a path is a directory, or null if there is none.</summary>
    internal bool? IsDirectory(TreePath path) => Find(path)?.IsDirectory;

    /// <summary>Deletes entries and renames directories, all at once. Call this first.</summary>
    /// <param name="removed">The entries to delete.</param>
    /// <param name="renamed">The new paths of entries.</param>
    /// <param name="isOlder">Whether a moved file gets the spare name in a conflict, not the present one.</param>
    internal void Follow(HashSet<TreePath> removed, Dictionary<TreePath, TreePath> renamed, bool isOlder = false)
    {
        List<(TreePath Parking, TreePath From, TreePath To)> parked = [];
        foreach (TreePath path in removed.Union(renamed.Keys).OrderByDescending(static each => each.Bytes.Length))
        {
            if (renamed.TryGetValue(path, out TreePath to) && Fits(Trash.PathOf(path), to))
            {
                // No root has = in its name.
                parked.Add((TreePath.Of($"={parked.Count:x}"), path, to));
                Move(path, parked[^1].Parking);
            }
            else
            {
                Delete(path);
            }
        }

        foreach ((TreePath parking, TreePath from, TreePath to) in parked.OrderBy(static each => each.To.Bytes.Length))
        {
            AddDirectory(to.Parent, from.Parent);
            Merge(parking, to, isOlder);
        }
    }

    /// <summary>Gives a file a spare name, unless it has left the path.</summary>
    /// <param name="path">The file's path after the planned operations.</param>
    /// <param name="original">The file's path in the present trash.</param>
    internal void MoveAside(TreePath path, TreePath original)
    {
        if (Find(path)?.Stored == Trash.PathOf(original))
        {
            MoveFileAside(path);
        }
    }

    /// <summary>Creates a directory and its parents, with the attributes of a directory in the tree.</summary>
    internal void AddDirectory(TreePath path, TreePath original)
    {
        if (IsDirectory(path) == true)
        {
            return;
        }

        if (!path.IsEmpty)
        {
            AddDirectory(path.Parent, original.Parent);
            MoveFileAside(path);
        }

        EntryAttributes attributes = tree.TryFind(original, out TreeEntry entry) ? entry.Attributes : OwnerOnly;
        Operations.Add(new(path, batch => batch.TryAddDirectory(Trash.PathOf(path), attributes)));
        Directories.Add(path);
        Set(path, new Slot(IsDirectory: true, Stored: null));
    }

    /// <summary>Reserves a place for an entry of a root. No later call may name a path inside that place.</summary>
    /// <param name="path">The entry's last path.</param>
    /// <param name="original">The entry's path in the tree.</param>
    /// <param name="isDirectory">Whether the entry is a directory.</param>
    /// <param name="isTaken">Whether the path in its root belongs to another file, even a deleted one.</param>
    /// <returns>The given path or a spare one, or null if that is too long.</returns>
    internal TreePath? Reserve(TreePath path, TreePath original, bool isDirectory, bool isTaken)
    {
        AddDirectory(path.Parent, original.Parent);
        if (isTaken || Find(path) is { IsDirectory: true } or { IsReserved: true })
        {
            path = FindSpare(path);
            if (!Fits(original, path))
            {
                return null;
            }
        }
        else if (isDirectory || Find(path)?.Stored != Trash.PathOf(original))
        {
            // A file replaces only its own earlier version, not one that a rename has given the same path.
            MoveFileAside(path);
        }

        Set(path, new Slot(IsDirectory: false, Stored: null, IsReserved: true));
        return path;
    }

    /// <summary>Returns whether the trash can hold a path.</summary>
    /// <exception cref="BatchRefusedException">It can't, and the deletions aren't final yet.</exception>
    internal bool CheckLength(TreePath path)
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

    private static Slot? Load(ITreeReader tree, TreePath? stored) =>
        stored is { } path && tree.TryFind(path, out TreeEntry entry)
            ? new Slot(entry.Kind == TreeEntryKind.Directory, path)
            : null;

    private bool Fits(TreePath stored, TreePath to) =>
        Trash.PathOf(to).Bytes.Length <= stored.Bytes.Length
        || (CheckLength(to) && tree.List(stored).All(child => Fits(stored.Child(child.Name), to.Child(child.Name))));

    private void Merge(TreePath from, TreePath to, bool isOlder)
    {
        if (IsDirectory(to) is null || (IsDirectory(to) == false && (!isOlder || IsDirectory(from) == true)))
        {
            MoveFileAside(to);
            Move(from, to);
        }
        else if (Find(from) is { IsDirectory: true, Stored: { } stored })
        {
            foreach ((byte[] name, _) in tree.List(stored).Where(each => Find(from.Child(each.Name)) is not null))
            {
                Merge(from.Child(name), to.Child(name), isOlder);
            }

            Delete(from);
        }
        else if (FindSpare(to) is var spare && CheckLength(spare))
        {
            Move(from, spare);
        }
    }

    private void MoveFileAside(TreePath path)
    {
        if (Find(path) is not null && FindSpare(path) is var spare && CheckLength(spare))
        {
            Move(path, spare);
        }
    }

    private TreePath FindSpare(TreePath path) =>
        Trash.FindSpare(path, spare => Find(spare) is null && !tree.TryFind(spare, out _));

    private void Move(TreePath from, TreePath to)
    {
        Operations.Add(new(to, batch => batch.TryAddMove(Trash.PathOf(from), Trash.PathOf(to))));
        Set(to, Find(from));
        Set(from, null);
    }

    private void Delete(TreePath path)
    {
        Operations.Add(new(path, batch => batch.TryAddDelete(Trash.PathOf(path))));
        Set(path, null);
    }

    private Slot? Find(TreePath path) =>
        path.IsEmpty ? _top
        : Find(path.Parent) is not { } parent ? null
        : parent.Children.TryGetValue(new TreePath(path.Name), out Slot? known) ? known
        : parent.Children[new TreePath(path.Name)] = Load(tree, parent.Stored?.Child(path.Name.Span));

    private void Set(TreePath path, Slot? slot) =>
        _ = path.IsEmpty ? _top = slot : Find(path.Parent)!.Children[new TreePath(path.Name)] = slot;

    // An entry after the planned operations. Stored is its path in the present tree, from which children are loaded.
    // A reserved slot is filled after all of the operations, so it never counts as a directory.
    private sealed record Slot(bool IsDirectory, TreePath? Stored, bool IsReserved = false)
    {
        internal Dictionary<TreePath, Slot?> Children { get; } = [];
    }
}
