namespace Graft.Run.Files;

/// <summary>The next state of the tree, as its differences from the present one. Not thread-safe.</summary>
/// <remarks>
/// A node may have an <i>origin</i>: an entry of the present tree that it modifies, and moves if necessary. No two
/// nodes have the same origin. A directory inherits each child of its origin for whose name it has no node.
/// </remarks>
internal sealed class TreeDraft
{
    private readonly Dictionary<TreePath, DraftNode> _byOrigin = [];

    /// <summary>The parent of the roots.</summary>
    internal DraftNode Top { get; } =
        new(null, default, default(TreePath)) { Status = default(LocalStatus) with { Kind = LocalKind.Directory } };

    /// <summary>The entries that have or may have moved, and that no other inode may start from.</summary>
    internal HashSet<TreePath> Moved { get; } = [];

    /// <summary>The number of nodes that have been added.</summary>
    internal int Additions { get; private set; }

    internal DraftNode? FindByOrigin(TreePath origin) => _byOrigin.GetValueOrDefault(origin);

    /// <summary>Returns the path that an entry of the present tree has in the draft, unless it is replaced.</summary>
    internal TreePath Locate(TreePath entry) =>
        FindByOrigin(entry)?.Path ?? (entry.IsEmpty ? entry : Locate(entry.Parent).Child(entry.Name.Span));

    /// <summary>Adds a node at a path that has none.</summary>
    internal DraftNode Add(DraftNode parent, TreePath path, TreePath? origin)
    {
        var node = new DraftNode(parent, path, origin);
        (parent.Children ??= []).Add(path, node);
        Additions++;
        if (origin is { } entry)
        {
            _byOrigin.Add(entry, node);
        }

        return node;
    }

    /// <summary>Removes a node and everything inside it. Does nothing for null.</summary>
    internal void Remove(DraftNode? top)
    {
        top?.Parent!.Children!.Remove(top.Path);
        foreach (DraftNode node in top?.Walk() ?? [])
        {
            node.IsRemoved = true;
            node.File?.Node = null;
            if (node.Origin is { } origin)
            {
                _byOrigin.Remove(origin);
            }
        }
    }
}

/// <summary>A path as it was last read.</summary>
internal sealed class DraftNode(DraftNode? parent, TreePath path, TreePath? origin)
{
    internal DraftNode? Parent => parent;

    internal TreePath Path => path;

    internal TreePath? Origin => origin;

    /// <summary>The metadata, which is the default for a deletion.</summary>
    internal LocalStatus Status { get; set; }

    internal Dictionary<TreePath, DraftNode>? Children { get; set; }

    /// <summary>The contents of a file, or null for the empty file of a new database.</summary>
    internal FileDraft? File { get; set; }

    /// <summary>The target of a link.</summary>
    internal byte[]? Target { get; set; }

    internal bool IsRemoved { get; set; }

    internal bool IsMoved => origin is { } old && parent is not null && old != parent.InheritedPathOf(path);

    internal DraftNode? Find(TreePath child) => Children?.GetValueOrDefault(child);

    /// <summary>Returns the path in the present tree from which this directory would inherit a child.</summary>
    internal TreePath? InheritedPathOf(TreePath child) => origin == path ? child : origin?.Child(child.Name.Span);

    /// <summary>Lists this node and everything inside it, parents first.</summary>
    internal IEnumerable<DraftNode> Walk()
    {
        var pending = new Queue<DraftNode>([this]);
        while (pending.TryDequeue(out DraftNode? node))
        {
            yield return node;
            foreach (DraftNode child in node.Children?.Values ?? Enumerable.Empty<DraftNode>())
            {
                pending.Enqueue(child);
            }
        }
    }
}
