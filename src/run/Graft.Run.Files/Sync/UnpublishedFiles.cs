namespace Graft.Run.Files;

/// <summary>Finds the changed files that the next publication must contain, from metadata alone. Thread-safe.</summary>
/// <remarks>Unlike a draft, this includes the files that a round hasn't reached yet.</remarks>
internal sealed class UnpublishedFiles(SyncContext context, ChangeTracker tracker, EntryInodes inodes)
{
    /// <summary>Returns the size of the files' data beyond the ends of their replicated versions.</summary>
    /// <remarks>
    /// Deletions and truncations aren't subtracted, because they free nothing until all other changes are staged.
    /// </remarks>
    internal long MeasureGrowth() => List().Sum(MeasureGrowth);

    /// <summary>Lists the files whose size or modification time differs from the replicated version.</summary>
    internal IEnumerable<UnpublishedFile> List()
    {
        tracker.Refresh();
        Stack<(TreePath Path, bool IsScanned)> pending = new(
            tracker.ListDirty(int.MaxValue).Select(static path => (path, false))
        );
        HashSet<TreePath> visited = [];
        while (pending.TryPop(out (TreePath Path, bool IsScanned) next))
        {
            (TreePath path, bool isScanned) = next;
            LocalStatus status = Stat(path);
            if (tracker.IsIgnored(path, status.Kind == LocalKind.Directory))
            {
                continue;
            }

            if (status.Kind == LocalKind.Directory && (isScanned || NeedsScan(path, status)) && visited.Add(path))
            {
                Array.ForEach(ListChildren(path), child => pending.Push((child, true)));
            }
            else if (status.Kind == LocalKind.File && visited.Add(path))
            {
                TreeEntry old = FindReplicated(path, status);
                if ((old.Size, old.Attributes.ModifiedNs) != (status.Size, status.Attributes.ModifiedNs))
                {
                    yield return new UnpublishedFile(path, status.Size, old.Size);
                }
            }
        }
    }

    // Holes aren't sent or stored.
    private long MeasureGrowth(UnpublishedFile file)
    {
        try
        {
            using ILocalFile? opened =
                file.Size > file.OldSize ? context.Local.Open(file.Path, isWritable: false) : null;
            return opened?.CountData(file.OldSize, file.Size) ?? 0;
        }
        catch (IOException)
        {
            return file.Size - file.OldSize;
        }
    }

    // The contents of a directory that was created or moved here may have had no events.
    private bool NeedsScan(TreePath directory, in LocalStatus status) =>
        tracker.Observe(directory, isScanned: false).Changes.ScanAt > 0 || inodes.FindSource(status) != directory;

    // A renamed file isn't sent again, but a hard link is.
    private TreeEntry FindReplicated(TreePath path, in LocalStatus status)
    {
        TreePath origin = inodes.FindSource(status) is { } source && Stat(source).Inode != status.Inode ? source : path;
        return context.Tree.TryFind(origin, out TreeEntry entry) ? entry : default;
    }

    // A round reports the paths that are unreadable.
    private LocalStatus Stat(TreePath path)
    {
        try
        {
            return context.Local.Stat(path);
        }
        catch (IOException)
        {
            return default;
        }
    }

    private TreePath[] ListChildren(TreePath directory)
    {
        try
        {
            return [.. (context.Local.List(directory) ?? []).Select(name => directory.Child(name))];
        }
        catch (IOException)
        {
            return [];
        }
    }
}

/// <summary>A local file with changes that the tree lacks.</summary>
/// <param name="Path">The file's path.</param>
/// <param name="Size">The file's present size.</param>
/// <param name="OldSize">The size of the replicated version, or 0.</param>
internal readonly record struct UnpublishedFile(TreePath Path, long Size, long OldSize);
