namespace Graft.Run.Files;

/// <summary>The operations that turn the present tree into a <see cref="TreeDraft"/>, in one log entry.</summary>
/// <remarks>
/// Renames can form chains and cycles. Every entry that moves is therefore first parked under an unused name, which
/// no reader ever sees.
/// </remarks>
internal sealed class Publication
{
    private readonly SyncContext _context;
    private readonly TreeDraft _draft;
    private readonly List<PlannedOperation> _removals = [];
    private readonly List<PlannedOperation> _placements = [];
    private readonly HashSet<DraftNode> _aboveMoves = [];
    private readonly List<RemovedEntry> _removed = [];
    private readonly List<TreePath> _added = [];
    private int _parked;

    /// <param name="context">The directories.</param>
    /// <param name="draft">The next state of the roots.</param>
    /// <param name="trash">Receives the vanished entries. Without it, they are deleted.</param>
    /// <exception cref="BatchRefusedException">A file exceeds the size limit.</exception>
    internal Publication(SyncContext context, TreeDraft draft, Trash? trash = null)
    {
        (_context, _draft) = (context, draft);
        Nodes = [.. draft.Top.Walk().Skip(1)];
        DraftNode[] moves = [.. Nodes.Where(static node => node.IsMoved)];
        foreach (DraftNode moved in moves)
        {
            for (DraftNode? above = moved.Parent; above is not null && _aboveMoves.Add(above); )
            {
                above = above.Parent;
            }
        }

        Array.ForEach(Nodes, Plan);
        Vanished = [.. _removed.Where(static each => each.IsVanished).Select(static each => each.Path)];
        Moves = Vanished.Length > 0 ? trash?.PlanMoves(draft, Vanished) : null;
        List<PlannedOperation> early = [];
        foreach ((TreePath path, TreeEntry entry, bool isVanished, bool isReplaced) in _removed)
        {
            List<PlannedOperation> operations =
                isVanished && Moves is not null
                    ? Moves.Plan(path, entry)
                    : [new(path, batch => batch.TryAddDelete(path))];
            _removals.AddRange(operations);
            (isReplaced ? early : LateRemovals).AddRange(operations);
        }

        // An entry must leave a directory before that directory is moved or deleted.
        List<PlannedOperation> directories = Moves?.Directories ?? [];
        Structure =
        [
            .. directories,
            .. _removals.OrderByDescending(static each => each.Path.Bytes.Length),
            .. _placements,
        ];
        EarlyRemovals = early.Count > 0 ? [.. directories, .. early] : [];
        LateRemovals.InsertRange(0, directories);

        // The tree applies a batch up to the first operation that it refuses, so the limit is checked in advance.
        long added = _added.Count + (Moves?.AddedEntries ?? 0);
        long excess = added > 0 ? context.Tree.EntryCount + added - context.Limits.EntriesMax : 0;
        ExcessEntries = excess > 0 && Moves is null ? excess - _removed.Sum(each => CountDeleted(each.Path)) : excess;
    }

    /// <summary>The nodes of the draft, parents first.</summary>
    internal DraftNode[] Nodes { get; }

    /// <summary>The deletions, the moves, and the directories that the moves need.</summary>
    internal List<PlannedOperation> Structure { get; }

    /// <summary>The other operations, which follow <see cref="Structure"/>.</summary>
    internal List<PlannedOperation> Contents { get; } = [];

    internal bool IsEmpty => Structure.Count + Contents.Count == 0;

    /// <summary>The entries that leave the roots without being overwritten, each with its contents.</summary>
    internal TreePath[] Vanished { get; }

    /// <summary>The plan for <see cref="Vanished"/>, or null if the trash gets nothing.</summary>
    internal TrashMoves? Moves { get; }

    /// <summary>
    /// If <see cref="Structure"/> exceeds a log entry: the removals that make way for new entries of another
    /// kind.
    /// </summary>
    internal List<PlannedOperation> EarlyRemovals { get; }

    /// <summary>If <see cref="Structure"/> exceeds a log entry: the removals that can follow the contents.</summary>
    internal List<PlannedOperation> LateRemovals { get; } = [];

    /// <summary>If positive, the number of entries by which the tree would exceed its limit.</summary>
    internal long ExcessEntries { get; }

    /// <exception cref="BatchRefusedException">The tree would have too many entries.</exception>
    internal void ThrowIfTooMany()
    {
        if (ExcessEntries > 0)
        {
            throw new BatchRefusedException(_added[^1], _context.Limits.DescribeTooMany(_added[^1]));
        }
    }

    private void Plan(DraftNode node)
    {
        (TreePath path, EntryAttributes attributes) = (node.Path, node.Status.Attributes);
        TreePath? overwritten = PlanRemoval(node);
        TreeEntry old = default;
        if (node.Origin is { } origin && _context.Tree.TryFind(origin, out old) && node.IsMoved)
        {
            TreePath parking = FindParking(origin.Root);
            _removals.Add(new(origin, batch => batch.TryAddMove(origin, parking)));
            _placements.Add(new(path, batch => batch.TryAddMove(parking, path)));
        }
        else if (node is { Origin: null, Status.Kind: not LocalKind.Missing } && overwritten is null)
        {
            _added.Add(path);
        }

        switch (node.Status.Kind)
        {
            case LocalKind.Directory when node.Origin is null:
                (_aboveMoves.Contains(node) ? _placements : Contents).Add(
                    new(path, batch => batch.TryAddDirectory(path, attributes))
                );
                break;
            case LocalKind.Link when !HasLink(overwritten, node):
                Contents.Add(new(path, batch => batch.TryAddLink(path, attributes, node.Target)));
                break;
            case LocalKind.File when node.Status.Size > _context.Limits.BytesMax:
                throw new BatchRefusedException(path, _context.Limits.DescribeTooLarge());
            case LocalKind.File when node.Origin is null || node.File!.Blocks > 0 || node.Status.Size != old.Size:
                (ulong upload, uint blocks) = (node.File?.Upload ?? 0, node.File?.Blocks ?? 0);
                Contents.Add(
                    new(path, batch =>
                        batch.TryAddPublish(path, attributes, node.Status.Size, upload, blocks, old.Version)
                    )
                );
                break;
            case LocalKind.File or LocalKind.Directory when old.Attributes != attributes:
                Contents.Add(new(path, batch => batch.TryAddAttributes(path, attributes)));
                break;
        }
    }

    // Removes the entry that is in a node's place, or returns that entry if one file or link replaces another.
    private TreePath? PlanRemoval(DraftNode node)
    {
        if (
            node.Parent!.InheritedPathOf(node.Path) is not { } path
            || _draft.FindByOrigin(path) is not null
            || !_context.Tree.TryFind(path, out TreeEntry entry)
        )
        {
            return null;
        }

        (bool isDirectory, bool wasDirectory) = (
            node.Status.Kind == LocalKind.Directory,
            entry.Kind == TreeEntryKind.Directory
        );
        bool isNew = node is { Origin: null, Status.Kind: not LocalKind.Missing };
        bool isOverwritten = node.Status.Kind != LocalKind.Missing && !isDirectory && !wasDirectory;
        if (isNew && isOverwritten)
        {
            return path;
        }

        _removed.Add(new RemovedEntry(path, entry, !isOverwritten, IsReplaced: isNew));
        return null;
    }

    private TreePath FindParking(TreePath root)
    {
        while (true)
        {
            TreePath path = root.Child(TreePath.Of($"~{++_parked:x}").Bytes.Span);
            if (!_context.Tree.TryFind(path, out _) && _draft.Top.Find(root)?.Find(path) is null)
            {
                return path;
            }
        }
    }

    private bool HasLink(TreePath? path, DraftNode node)
    {
        using ITreeContent? old = path is { } found ? _context.Tree.Open(found) : null;
        byte[] target = new byte[node.Target!.Length + 1];
        return old?.Entry is { Kind: TreeEntryKind.Link } link
            && link.Attributes == node.Status.Attributes
            && target.AsSpan(0, old.Read(0, target)).SequenceEqual(node.Target);
    }

    private long CountDeleted(TreePath path) =>
        _draft.FindByOrigin(path) is null
            ? 1 + _context.Tree.List(path).Sum(each => CountDeleted(path.Child(each.Name)))
            : 0;

    // An entry of the tree, whether it belongs in the trash, and whether a new entry takes its place.
    private readonly record struct RemovedEntry(TreePath Path, TreeEntry Entry, bool IsVanished, bool IsReplaced);
}

/// <summary>An operation that hasn't been added to a batch yet, and the path to name if it is refused.</summary>
internal readonly record struct PlannedOperation(TreePath Path, Func<TreeBatch, bool> TryAdd);
