namespace Graft.Run.Files;

/// <summary>Remembers the files in the trash that were deleted under another name. Not thread-safe.</summary>
/// <remarks>
/// Such a file is kept under its published name, because the tree may lack the writes before the rename. A later file
/// with that name doesn't supersede it, so the run moves the copy to a spare name, which any release can restore.
/// </remarks>
internal sealed class RenamedCopies(ITreeReader tree)
{
    // Moves keep both numbers.
    private readonly HashSet<(int Id, ulong Version)> _entries = [];

    internal void Add(in TreeEntry entry) => _entries.Add((entry.Id, entry.Version));

    /// <summary>Records that an entry was duplicated at a path of the tree.</summary>
    internal void OnDuplicated(in TreeEntry original, TreePath path)
    {
        if (_entries.Contains((original.Id, original.Version)) && tree.TryFind(path, out TreeEntry duplicate))
        {
            Add(duplicate);
        }
    }

    /// <param name="path">A path relative to the trash.</param>
    internal bool Contains(TreePath path) =>
        tree.TryFind(Trash.PathOf(path), out TreeEntry entry) && _entries.Contains((entry.Id, entry.Version));

    /// <summary>Lists the copies relative to the trash, and forgets those that have been deleted.</summary>
    internal TreePath[] List()
    {
        _entries.RemoveWhere(each => tree.FindPath(each.Id, each.Version) is null);
        return
        [
            .. from each in _entries
            let path = tree.FindPath(each.Id, each.Version)
            where path?.Root == TreePath.Trash
            select new TreePath(path!.Value.Bytes[(TreePath.Trash.Bytes.Length + 1)..]),
        ];
    }
}
