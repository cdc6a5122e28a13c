namespace Graft.Run.Files;

/// <summary>The operations with which one publication moves the vanished entries to a folder of the trash.</summary>
internal sealed class TrashMoves
{
    private readonly ITreeReader _tree;
    private readonly TreeDraft _draft;

    // The directories that are created in the folder instead of being moved there, by their paths in the roots.
    private readonly HashSet<TreePath> _created = [];

    /// <param name="tree">The present tree.</param>
    /// <param name="draft">The next state of the roots.</param>
    /// <param name="folder">A folder that <see cref="IsFree"/> for all of the entries.</param>
    /// <param name="peak">The result of <see cref="TrashPeaks.Record"/>.</param>
    /// <param name="vanished">The entries that will be passed to <see cref="Plan"/>.</param>
    internal TrashMoves(
        ITreeReader tree,
        TreeDraft draft,
        TrashFolder folder,
        (TreePath Path, EntryAttributes Attributes) peak,
        IEnumerable<TreePath> vanished
    )
    {
        (_tree, _draft, Folder) = (tree, draft, folder);

        // Existing directories are included, because a lack of space can expire them before the publication.
        Array.ForEach([TreePath.Trash, TrashFolder.Parent, folder.Path, TrashPeaks.Directory], path =>
            AddDirectory(path, default)
        );
        AddDirectory(peak.Path, peak.Attributes);
        foreach (TreePath path in vanished)
        {
            Create(path.Parent);
        }
    }

    internal TrashFolder Folder { get; }

    /// <summary>The operations that must precede the moves.</summary>
    internal List<PlannedOperation> Directories { get; } = [];

    /// <summary>The number of entries that <see cref="Directories"/> add to the tree.</summary>
    internal int AddedEntries { get; private set; }

    /// <summary>The entries that are deleted, because their paths in the trash would be too long.</summary>
    internal List<TreePath> Lost { get; } = [];

    /// <summary>Returns whether an entry can move to a folder without replacing anything.</summary>
    internal static bool IsFree(ITreeReader tree, TrashFolder folder, TreePath path)
    {
        for (TreePath each = path; !each.IsEmpty; each = each.Parent)
        {
            if (tree.TryFind(folder.Path.Child(each.Bytes.Span), out TreeEntry stored))
            {
                return each != path && stored.Kind == TreeEntryKind.Directory;
            }
        }

        return true;
    }

    /// <summary>Plans the operations that remove an entry from its root, with its remaining contents.</summary>
    internal List<PlannedOperation> Plan(TreePath path, TreeEntry entry)
    {
        TreePath target = Folder.Path.Child(path.Bytes.Span);
        if (!_created.Contains(path) && Fits(path, entry))
        {
            return [new(path, batch => batch.TryAddMove(path, target))];
        }

        var deletion = new PlannedOperation(path, batch => batch.TryAddDelete(path));
        if (entry.Kind != TreeEntryKind.Directory || !target.IsValid)
        {
            Lost.Add(path);
            return [deletion];
        }

        Create(path);
        return [.. ListRemaining(path).SelectMany(child => Plan(child.Path, child.Entry)), deletion];
    }

    private bool Fits(TreePath path, TreeEntry entry) =>
        Folder.Path.Bytes.Length + 1 + path.Bytes.Length
            <= (entry.Kind == TreeEntryKind.Database ? PageCommand.NameBytesMax : TreePath.BytesMax)
        && ListRemaining(path).All(child => Fits(child.Path, child.Entry));

    // The publication first moves out the entries that the draft has at another path.
    private IEnumerable<(TreePath Path, TreeEntry Entry)> ListRemaining(TreePath directory) =>
        _tree
            .List(directory)
            .Select(child => (Path: directory.Child(child.Name), child.Entry))
            .Where(child => _draft.FindByOrigin(child.Path) is null);

    private void Create(TreePath directory)
    {
        if (directory.IsEmpty || !_created.Add(directory))
        {
            return;
        }

        Create(directory.Parent);
        if (Folder.Path.Child(directory.Bytes.Span) is { IsValid: true } target)
        {
            _tree.TryFind(directory, out TreeEntry original);
            AddDirectory(target, original.Attributes);
        }
    }

    private void AddDirectory(TreePath path, EntryAttributes attributes)
    {
        Directories.Add(new(default, batch => batch.TryAddDirectory(path, attributes)));
        AddedEntries += _tree.TryFind(path, out _) ? 0 : 1;
    }
}
