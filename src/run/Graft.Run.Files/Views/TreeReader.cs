namespace Graft.Run.Files;

/// <summary>Looks up names and metadata in a <see cref="TreeView"/>.</summary>
internal abstract class TreeReader : ITreeReader
{
    public bool IsRestoring => View.IsRestoring;

    public DateTimeOffset? CompleteSince => View.CompleteSince;

    public ulong LastIndex => View.LastIndex;

    public int EntryCount => View.EntryCount;

    public int DatabaseCount => View.Files.Count;

    public long TotalBytes => View.TotalBytes;

    public long StoredBytes => View.StoredBytes;

    public TreeSize TrashSize => View.TrashSize;

    public DateTimeOffset? OldestDeletion =>
        View.Find(TrashFolder.Parent)
            ?.Children.Keys.Select(static name => TrashFolder.Parse(name.Span)?.Time)
            .FirstOrDefault(static time => time is not null);

    /// <summary>The view to read. May differ from call to call.</summary>
    internal abstract TreeView View { get; }

    public bool TryFind(TreePath path, out TreeEntry entry)
    {
        TreeView view = View;
        entry = view.Find(path) is { Id: not 0 } node ? view.EntryOf(node) : default;
        return entry.Kind != TreeEntryKind.Free;
    }

    public TreeSize Measure(TreePath path)
    {
        TreeView view = View;
        return view.Measure(view.Find(path));
    }

    public TreePath? FindPath(int id, ulong version)
    {
        TreeView view = View;
        return id < view.Nodes.Count && view.Nodes[id] is { } node && node.Version == version
            ? view.PathOf(node)
            : null;
    }

    public IReadOnlyList<(byte[] Name, TreeEntry Entry)> List(TreePath directory)
    {
        TreeView view = View;
        return view.Find(directory) is { } node
            ?
            [
                .. (directory.IsEmpty ? node.Children.Remove(TreePath.Trash.Bytes) : node.Children).Select(child =>
                    (child.Key.ToArray(), view.EntryOf(view[child.Value]))
                ),
            ]
            : [];
    }

    public IReadOnlyList<TreePath> ListDatabases(bool inTrash = false)
    {
        TreeView view = View;
        return
        [
            .. view
                .Files.Values.Select(file => view.PathOf(view[file.Entry]))
                .Where(path => (path.Root == TreePath.Trash) == inTrash)
                .OrderBy(static path => path.Bytes, TreeNode.ByteOrder),
        ];
    }

    public IReadOnlyList<TreePath> ChangedSince(ulong version, out ulong newest) =>
        View.ChangedSince(version, out newest);

    public abstract ITreeContent? Open(TreePath path);
}
