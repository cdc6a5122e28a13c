namespace Graft.Run.Files;

/// <summary>Lets the mirror rename its copy of a large file, instead of writing it again. Not thread-safe.</summary>
/// <remarks>
/// Renames can form chains and cycles, so each copy is first parked in its root. The manifest knows a copy by its
/// inode, so the mirror deletes one that stays parked after a crash.
/// </remarks>
/// <param name="context">The directories.</param>
/// <param name="beginChange">Called with a directory before a name in it changes.</param>
internal sealed class MovedCopies(SyncContext context, Action<TreePath> beginChange)
{
    // The local path of each large file, by the ID of its entry.
    private readonly Dictionary<int, TreePath> _places = [];
    private readonly Dictionary<TreePath, TreePath> _parkingByTarget = [];
    private readonly HashSet<TreePath> _parked = [];

    internal bool IsParked(TreePath path) => _parked.Contains(path);

    /// <summary>Records that the mirror has written an entry at a path.</summary>
    internal void Remember(TreePath path, in TreeEntry entry)
    {
        if (entry.Size > context.SmallFileBytes)
        {
            _places[entry.Id] = path;
        }
    }

    /// <summary>Parks the copy of the file that the tree has moved to a path, if there is one.</summary>
    /// <param name="target">A path that has changed in the tree.</param>
    /// <param name="mayTake">Returns whether a local file may be removed from its path.</param>
    internal void Park(TreePath target, Func<TreePath, LocalStatus, bool> mayTake)
    {
        if (
            !context.Tree.TryFind(target, out TreeEntry entry)
            || !_places.Remove(entry.Id, out TreePath old)
            || old == target
            || old.Root != target.Root
        )
        {
            return;
        }

        try
        {
            TreePath parking = old.Root.Child(TreePath.Of($".graft-mirror-{entry.Id:x}").Bytes.Span);
            LocalStatus status = context.Local.Stat(old);
            ulong version = context.Manifest.FindVerifiedVersion(old, status);
            using ITreeContent? content = context.Tree.Open(target);
            if (
                status is { Kind: LocalKind.File, Links: 1 }
                && (version == entry.Version || content?.ListChangesSince(version) is not null)
                && mayTake(old, status)
                && !context.IsExcluded(parking, false)
                && !context.Tree.TryFind(parking, out _)
                && context.Local.Stat(parking).Kind == LocalKind.Missing
            )
            {
                Rename(old, parking);
                _parkingByTarget[target] = parking;
                _parked.Add(parking);
            }
        }
        catch (IOException)
        {
            // For example, the file is on another file system than its root. The mirror writes a new copy.
        }
    }

    internal bool HasCopyFor(TreePath target) => _parkingByTarget.ContainsKey(target);

    /// <summary>Moves a parked copy to its path, which must be free.</summary>
    internal void Place(TreePath target)
    {
        try
        {
            if (_parkingByTarget.Remove(target, out TreePath parking))
            {
                Rename(parking, target);
                _parked.Remove(parking);
            }
        }
        catch (IOException)
        {
            // The mirror writes a new copy, and reports the failure if that is impossible too.
        }
    }

    /// <summary>Ends a pass, and returns the copies that weren't placed.</summary>
    internal TreePath[] TakeUnused()
    {
        TreePath[] unused = [.. _parked];
        _parked.Clear();
        _parkingByTarget.Clear();
        return unused;
    }

    private void Rename(TreePath from, TreePath to)
    {
        beginChange(from.Parent);
        beginChange(to.Parent);
        context.Local.Rename(from, to);
    }
}
