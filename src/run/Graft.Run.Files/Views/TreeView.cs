using System.Collections.Immutable;

namespace Graft.Run.Files;

/// <summary>
/// The names and metadata of the whole tree as of one log entry. Immutable, so that readers need no lock, and a change
/// shares all unchanged entries with the previous view.
/// </summary>
internal sealed record TreeView
{
    internal static TreeView Empty { get; } = new();

    /// <summary>The entries by ID. Free slots, uploads and parts are null.</summary>
    internal ImmutableList<TreeNode?> Nodes { get; init; } = [new TreeNode(0, TreeEntryKind.Directory)];

    /// <summary>The databases, by the ID of their store file.</summary>
    internal ImmutableSortedDictionary<int, DatabaseFile> Files { get; init; } =
        ImmutableSortedDictionary<int, DatabaseFile>.Empty;

    /// <summary>The latest run. Only this run may write, and only until it ends.</summary>
    internal LastRun Run { get; init; }

    /// <inheritdoc cref="ITreeReader.IsRestoring"/>
    internal bool IsRestoring { get; init; }

    /// <inheritdoc cref="ITreeReader.CompleteSince"/>
    internal DateTimeOffset? CompleteSince { get; init; }

    /// <summary>Whether the tree has a root, and no unfinished import or restore.</summary>
    internal bool IsComplete =>
        EntryCount > 0 && !IsRestoring && !this[0].Children.Values.Any(id => this[id].IsIncomplete);

    /// <inheritdoc cref="ITreeReader.EntryCount"/>
    internal int EntryCount { get; init; }

    /// <summary>The total size of the files and links.</summary>
    internal long FileBytes { get; init; }

    /// <summary>The size of the stored blocks of the files and links.</summary>
    internal long BlockBytes { get; init; }

    /// <inheritdoc cref="ITreeReader.TrashSize"/>
    internal TreeSize TrashSize { get; init; }

    /// <summary>The log index of the state that was read from disk. Earlier changes aren't known one by one.</summary>
    internal ulong LoadedAt { get; init; }

    /// <summary>The highest <see cref="TreeNode.ChangedAt"/>.</summary>
    internal ulong ChangedAt { get; init; }

    /// <inheritdoc cref="ITreeReader.LastIndex"/>
    internal ulong LastIndex => Math.Max(Run.Number, Math.Max(ChangedAt, LoadedAt));

    internal long DatabaseBytes => Files.Values.Sum(static file => file.Bytes);

    /// <inheritdoc cref="ITreeReader.TotalBytes"/>
    internal long TotalBytes => FileBytes + DatabaseBytes;

    /// <inheritdoc cref="ITreeReader.StoredBytes"/>
    internal long StoredBytes => BlockBytes + DatabaseBytes;

    internal TreeNode this[int id] => Nodes[id]!;

    /// <summary>Looks up a path. The empty path is the parent of the roots.</summary>
    internal TreeNode? Find(TreePath path) =>
        FindNearest(path, out TreePath missing) is var node && missing.IsEmpty ? node : null;

    /// <summary>Returns the entry of the longest prefix of a path that exists.</summary>
    /// <param name="path">The path.</param>
    /// <param name="missing">The remaining components.</param>
    internal TreeNode FindNearest(TreePath path, out TreePath missing)
    {
        TreeNode node = this[0];
        for (missing = path; !missing.IsEmpty; )
        {
            ReadOnlyMemory<byte> name = missing.Root.Bytes;
            if (!node.Children.TryGetValue(name, out int child))
            {
                break;
            }

            node = this[child];
            missing = new TreePath(missing.Bytes[Math.Min(name.Length + 1, missing.Bytes.Length)..]);
        }

        return node;
    }

    internal TreeEntry EntryOf(TreeNode node)
    {
        long? pages = node.Kind == TreeEntryKind.Database ? Files.GetValueOrDefault(node.StoreFile)?.Bytes ?? 0 : null;
        return new(node.Id, node.Kind, node.Attributes, pages ?? node.Size, node.Version, node.IsIncomplete)
        {
            IsDropped = node.IsDropped,
            StoredBytes = pages ?? node.StoredBytes,
        };
    }

    internal TreePath PathOf(TreeNode node)
    {
        int length = -1;
        for (TreeNode each = node; each.Id != 0; each = this[each.Parent])
        {
            length += each.Name.Length + 1;
        }

        byte[] path = new byte[Math.Max(length, 0)];
        path.AsSpan().Fill(TreePath.Separator);
        for (TreeNode each = node; each.Id != 0; each = this[each.Parent])
        {
            each.Name.CopyTo(path, length - each.Name.Length);
            length -= each.Name.Length + 1;
        }

        return new TreePath(path);
    }

    /// <summary>Lists an entry and everything inside it, with parents before their children.</summary>
    /// <returns>Each entry, and the number of bytes by which its path is longer than that of the first.</returns>
    internal IEnumerable<(TreeNode Node, int Bytes)> Walk(TreeNode top)
    {
        var pending = new Stack<(TreeNode Node, int Bytes)>([(top, 0)]);
        while (pending.TryPop(out (TreeNode Node, int Bytes) next))
        {
            yield return next;
            foreach ((ReadOnlyMemory<byte> name, int child) in next.Node.Children)
            {
                pending.Push((this[child], next.Bytes + 1 + name.Length));
            }
        }
    }

    /// <summary>Returns the size of an entry and everything inside it, or zero for null.</summary>
    internal TreeSize Measure(TreeNode? top) =>
        top is null
            ? default
            : Walk(top).Aggregate(default(TreeSize), (sum, each) => sum + TreeSize.Of(EntryOf(each.Node)));

    /// <summary>Returns whether an attached entry is the trash or lies inside it.</summary>
    internal bool IsInTrash(TreeNode node) =>
        node.Parent == 0 ? node.Name.AsSpan().SequenceEqual(TreePath.Trash.Bytes.Span) : IsInTrash(this[node.Parent]);

    /// <summary>Lists the databases outside the trash, in the ordinal order of their names.</summary>
    internal IReadOnlyList<PageDatabase> ListDatabases() =>
        [
            .. Files
                .Where(file => !IsInTrash(this[file.Value.Entry]))
                .Select(file => new PageDatabase(
                    PathOf(this[file.Value.Entry]).ToString(),
                    file.Key,
                    file.Value.PageSize
                )
                {
                    Size = file.Value.Size,
                    Last = file.Value.Last,
                })
                .OrderBy(static database => database.Name, StringComparer.Ordinal),
        ];

    /// <inheritdoc cref="ITreeReader.ChangedSince"/>
    internal IReadOnlyList<TreePath> ChangedSince(ulong version, out ulong newest)
    {
        newest = Math.Max(ChangedAt, LoadedAt);
        if (version == newest && version != 0)
        {
            return [];
        }

        bool listsAll = version == 0 || version < LoadedAt || version > newest;
        HashSet<int> changed = [];
        foreach (TreeNode? node in Nodes)
        {
            if (node is null || (!listsAll && node.ChangedAt <= version))
            {
                continue;
            }

            changed.Add(node.Id);
            if (!listsAll && node.MovedAt > version)
            {
                changed.UnionWith(Walk(node).Select(static each => each.Node.Id));
            }
        }

        return [.. changed.Select(id => PathOf(this[id])).OrderBy(static path => path.Bytes, TreeNode.ByteOrder)];
    }

    /// <summary>Adds or replaces an entry, without changing its parent's list of names.</summary>
    /// <param name="node">The entry.</param>
    /// <param name="changedAt">The log index of the change.</param>
    internal TreeView Update(TreeNode node, ulong changedAt) =>
        Set(node.Id, node with { ChangedAt = changedAt }) with
        {
            ChangedAt = changedAt,
        };

    /// <summary>Adds or replaces an entry, and adds its name to its parent.</summary>
    /// <inheritdoc cref="Update"/>
    internal TreeView Attach(TreeNode node, ulong changedAt)
    {
        TreeNode parent = this[node.Parent];
        return Set(parent.Id, parent with { Children = parent.Children.Add(node.Name, node.Id) })
            .Update(node, changedAt);
    }

    /// <summary>Removes an entry's name from its parent. The entry must then be attached again or removed.</summary>
    /// <inheritdoc cref="Update"/>
    internal TreeView Detach(TreeNode node, ulong changedAt)
    {
        TreeNode parent = this[node.Parent];
        return Update(parent with { Children = parent.Children.Remove(node.Name) }, changedAt);
    }

    /// <summary>Removes one entry, which must be detached or inside a detached directory.</summary>
    internal TreeView Remove(TreeNode node) =>
        Set(node.Id, null) with
        {
            Files = node.Kind == TreeEntryKind.Database ? Files.Remove(node.StoreFile) : Files,
        };

    internal TreeView WithFile(int storeFile, DatabaseFile file) =>
        this with
        {
            Files = Files.SetItem(storeFile, file),
        };

    private TreeView Set(int id, TreeNode? node)
    {
        ImmutableList<TreeNode?> nodes = Nodes;
        while (nodes.Count <= id)
        {
            nodes = nodes.Add(null);
        }

        TreeNode? old = nodes[id];
        return this with
        {
            Nodes = nodes.SetItem(id, node),
            EntryCount = EntryCount + (node is null ? 0 : 1) - (old is null ? 0 : 1),
            FileBytes = FileBytes + (node?.Size ?? 0) - (old?.Size ?? 0),
            BlockBytes = BlockBytes + (node?.StoredBytes ?? 0) - (old?.StoredBytes ?? 0),
        };
    }
}
