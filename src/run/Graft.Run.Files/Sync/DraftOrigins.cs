namespace Graft.Run.Files;

/// <summary>Adds nodes to a draft, each with the origin that leaves the least to send. Not thread-safe.</summary>
/// <remarks>
/// A wrong choice costs only time, because the node is then compared with its origin, and the path that has lost the
/// origin is read again. However, an entry moves only with its own inode, because the trash must get a deleted one.
/// </remarks>
/// <param name="context">The directories.</param>
/// <param name="tracker">The tracker.</param>
/// <param name="inodes">The inodes of the tree's entries.</param>
/// <param name="rescan">Schedules a path to be read again.</param>
internal sealed class DraftOrigins(
    SyncContext context,
    ChangeTracker tracker,
    EntryInodes inodes,
    Action<TreePath> rescan
)
{
    /// <summary>Whether an origin may be at another path than its node.</summary>
    internal bool AllowsMoves { get; set; } = true;

    /// <param name="draft">The draft.</param>
    /// <param name="parent">The directory, which has no node at the path.</param>
    /// <param name="path">The path.</param>
    /// <param name="status">The local file or directory.</param>
    /// <param name="staged">Blocks that were staged from the same inode, which the node takes over if it can.</param>
    /// <returns>Null if the parent has lost its own origin, and will be read again.</returns>
    internal DraftNode? Add(TreeDraft draft, DraftNode parent, TreePath path, LocalStatus status, FileDraft? staged)
    {
        TreePath? inherited = parent.InheritedPathOf(path);
        if (staged?.Node is { } holder && HasLeft(holder.Path))
        {
            draft.Remove(holder);
            rescan(holder.Path);
        }

        bool isReused =
            staged is { Node: null }
            && (
                staged.Origin is not { } used
                || (draft.FindByOrigin(used) is null && (used == inherited || CanMove(used, status)))
            );
        TreePath? origin = isReused ? staged!.Origin : Choose();
        if (origin is { } taken && (taken != inherited || draft.FindByOrigin(taken) is not null))
        {
            rescan(draft.Locate(taken));
            draft.Remove(draft.FindByOrigin(taken));
            rescan(draft.Locate(taken));
            draft.Moved.Add(taken);
        }

        DraftNode? node = parent.IsRemoved ? null : draft.Add(parent, path, origin);
        node?.File = isReused ? staged : null;
        node?.File?.Node = node;
        return node;

        TreePath? Choose()
        {
            TreeEntry? entry =
                inherited is { } same && draft.FindByOrigin(same) is null ? FindLike(same, status) : null;
            if (entry is { } found && inodes.Matches(found, status.Inode))
            {
                return inherited;
            }

            return !path.IsRoot
                && inodes.Find(status.Inode) is { } source
                && CanMove(source, status)
                && HasLeft(draft.Locate(source))
                    ? source
                : entry is not null && !draft.Moved.Contains(inherited!.Value) ? inherited
                : null;
        }

        // A file with several hard links is in both places.
        bool HasLeft(TreePath place) => place == path || context.Local.Stat(place).Inode != status.Inode;
    }

    /// <summary>Returns whether a draft would differ without <see cref="AllowsMoves"/>.</summary>
    internal bool UsesMoves(TreeDraft draft) =>
        AllowsMoves
        && draft.Moved.Any(path =>
            draft.FindByOrigin(path) is not null
            || (context.Tree.TryFind(path, out TreeEntry entry) && entry.Kind == TreeEntryKind.Directory)
        );

    /// <summary>Returns whether a node has moved, and another inode with the same number has taken its path.</summary>
    internal bool HasLostOrigin(DraftNode node, in LocalStatus current) =>
        node.IsMoved && !IsSameInode(node.Origin!.Value, current);

    private TreeEntry? FindLike(TreePath path, in LocalStatus status) =>
        context.Tree.TryFind(path, out TreeEntry entry)
        && (entry.Kind, status.Kind)
            is
                (TreeEntryKind.File, LocalKind.File)
                or
                (TreeEntryKind.Directory, LocalKind.Directory)
            ? entry
            : null;

    private bool IsSameInode(TreePath source, in LocalStatus status) =>
        FindLike(source, status) is { } entry && inodes.Matches(entry, status);

    // The tree may refuse to move a database.
    private bool CanMove(TreePath source, in LocalStatus status) =>
        AllowsMoves
        && !source.IsRoot
        && IsSameInode(source, status)
        && !tracker.IsIgnored(source, isDirectory: false)
        && (
            status.Kind != LocalKind.Directory
            || !context.Tree.ListDatabases().Any(database => database.IsAtOrBelow(source))
        );
}
