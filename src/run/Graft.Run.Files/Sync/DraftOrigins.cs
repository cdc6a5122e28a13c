namespace Graft.Run.Files;

/// <summary>Adds nodes to a draft, each with the origin that leaves the least to send. Not thread-safe.</summary>
/// <remarks>
/// A wrong choice costs only time, because the node is then compared with its origin, and the path that has lost the
/// origin is read again.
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

    /// <summary>Whether the trash keeps a displaced file, at the cost of sending its successor in full.</summary>
    internal bool KeepsDisplaced { get; set; } = true;

    /// <param name="draft">The draft.</param>
    /// <param name="parent">The directory, which has no node at the path.</param>
    /// <param name="path">The path.</param>
    /// <param name="status">The local file or directory.</param>
    /// <param name="staged">Blocks that were staged from the same inode, which the node takes over if it can.</param>
    /// <returns>Null if the parent has lost its own origin, and will be read again.</returns>
    internal DraftNode? Add(TreeDraft draft, DraftNode parent, TreePath path, LocalStatus status, FileDraft? staged)
    {
        TreePath? inherited = parent.InheritedPathOf(path);
        RecordDisplaced(draft, inherited, path, status);
        if (staged?.Node is { } holder && HasLeft(holder.Path))
        {
            draft.Remove(holder);
            rescan(holder.Path);
        }

        bool isReused =
            staged is { Node: null }
            && (
                staged.Origin is not { } used
                || (
                    draft.FindByOrigin(used) is null
                    && (used == inherited ? !IsRenamedAway(used, path, status) : CanMove(used, path, status))
                )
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
            if (entry is not null && IsRenamedAway(inherited!.Value, path, status))
            {
                draft.Moved.Add(inherited.Value);
                entry = null;
            }

            if (entry is { } found && inodes.Matches(found, status.Inode))
            {
                return inherited;
            }

            return !path.IsRoot
                && inodes.Find(status.Inode) is { } source
                && FindLike(source, status) is not null
                && HasLeft(draft.Locate(source))
                && CanMove(source, path, status)
                && (status.Kind != LocalKind.Directory || IsWorthMoving(source, path))
                    ? source
                : entry is not null && !draft.Moved.Contains(inherited!.Value) ? inherited
                : null;
        }

        // A file with several hard links is in both places.
        bool HasLeft(TreePath place) => place == path || context.Local.Stat(place).Inode != status.Inode;
    }

    /// <summary>Adds an entry to <see cref="TreeDraft.Moved"/> if a missed rename may have vacated its path.</summary>
    internal void RecordDisplaced(TreeDraft draft, TreePath? origin, TreePath path, in LocalStatus status)
    {
        if (origin is { } entry && IsDisplaced(entry, path, status))
        {
            draft.Moved.Add(entry);
        }
    }

    /// <summary>Returns whether a draft would differ without <see cref="AllowsMoves"/>.</summary>
    internal bool UsesMoves(TreeDraft draft) =>
        AllowsMoves
        && draft.Moved.Any(path =>
            draft.FindByOrigin(path) is not null
            || (context.Tree.TryFind(path, out TreeEntry entry) && entry.Kind == TreeEntryKind.Directory)
        );

    /// <summary>Returns whether later renames prevent a node from keeping its origin.</summary>
    internal bool HasLostOrigin(DraftNode node, in LocalStatus current) =>
        node.Origin is { } origin && IsRenamedAway(origin, node.Path, current) && !CanMove(origin, node.Path, current);

    // Only the inode shows that a path has another file, if neither an event nor a hint does.
    private bool IsDisplaced(TreePath origin, TreePath path, in LocalStatus status) =>
        KeepsDisplaced
        && status.Kind != LocalKind.Directory
        && tracker.NeedsScan(path)
        && tracker.Removals.History.Find(origin, isDirectory: false)
            is { IsRenamed: false, Remover: not Remover.Application }
        && inodes.FindInode(origin) is not null
        && context.Tree.TryFind(origin, out TreeEntry entry)
        && entry.Kind is TreeEntryKind.File or TreeEntryKind.Link
        // A birth time after the last change means that the clock was set back, so only the number can be compared.
        && !inodes.Matches(
            entry,
            status.Inode,
            context.Local.ReadCreatedNs(path) is { } createdNs && createdNs <= status.ChangedNs ? createdNs : 0
        );

    // The entry that has the old path now must not overwrite the renamed one's contents, which the trash may need.
    private bool IsRenamedAway(TreePath origin, TreePath path, in LocalStatus status)
    {
        bool isDirectory = status.Kind == LocalKind.Directory;
        EntryFate fate = tracker.Removals.History.Find(origin, isDirectory);
        bool isElsewhere =
            fate.IsRenamed
            && (isDirectory || fate.Remover != Remover.Application)
            && (fate.Path != path || fate.IsTargetUnknown);
        return (isElsewhere || IsDisplaced(origin, path, status))
            && (!isDirectory || (AllowsMoves && (fate.IsConfirmed || !IsSameInode(origin, path, status))))
            && !tracker.Databases.Paths.Any(database => database.IsAtOrBelow(path));
    }

    private TreeEntry? FindLike(TreePath path, in LocalStatus status) =>
        context.Tree.TryFind(path, out TreeEntry entry)
        && (entry.Kind, status.Kind)
            is
                (TreeEntryKind.File, LocalKind.File)
                or
                (TreeEntryKind.Directory, LocalKind.Directory)
            ? entry
            : null;

    // The trash needs the entry of an outside deletion, even if a new file has got its inode number.
    private bool CanMove(TreePath source, TreePath path, LocalStatus status)
    {
        bool isDirectory = status.Kind == LocalKind.Directory;
        tracker.Refresh();
        if (
            !AllowsMoves
            || source.IsRoot
            || tracker.IsIgnored(source, isDirectory: false)
            || IsDisplaced(source, path, status)
        )
        {
            return false;
        }

        // The pass may have read the target of a rename that is later than its start.
        return IsAllowedBy(tracker.Removals.History) || IsAllowedBy(tracker.GetLatestHistory(source, isDirectory));

        // If no hint or event shows where an entry is, only its inode number identifies it. That suffices for a
        // directory, whose contents are checked separately, but a file may have been deleted and its number reused.
        // An outside rename of a directory ends the events inside it, so a timestamp must confirm the number there.
        bool IsAllowedBy(NameHistory history) =>
            history.Find(source, isDirectory) switch
            {
                { Remover: { } remover } => remover == Remover.Application && !isDirectory,
                { IsTargetUnknown: true } => isDirectory,
                { IsInOutsideRename: true } when IsSameInode(source, path, status) => true,
                var fate when isDirectory => fate.Path == path,
                var fate => fate.Path == path || fate.FindFileRemover(Exists) == Remover.Application,
            };

        bool Exists(TreePath place) => place == path || context.Local.Stat(place).Kind == LocalKind.File;
    }

    // A rename preserves the birth time. Without one, only an unmodified entry is recognized.
    private bool IsSameInode(TreePath source, TreePath path, in LocalStatus status) =>
        FindLike(source, status) is { } entry
        && (
            context.Local.ReadCreatedNs(path) is { } createdNs
                ? inodes.Matches(entry, status.Inode, createdNs)
                : entry.Attributes.ModifiedNs == status.Attributes.ModifiedNs
                    && (status.Kind == LocalKind.Directory || entry.Size == status.Size)
        );

    // A new directory often gets the inode number of a deleted one. The tree may refuse to move a database.
    private bool IsWorthMoving(TreePath source, TreePath directory)
    {
        int kept = context.Local.List(directory)?.Count(name => context.Tree.TryFind(source.Child(name), out _)) ?? 0;
        return 2 * kept > context.Tree.List(source).Count
            && !context.Tree.ListDatabases().Any(database => database.IsAtOrBelow(source));
    }
}
