using System.IO.Hashing;

namespace Graft.Run.Files;

/// <summary>Finds the changed files that the next publication must contain. Thread-safe.</summary>
/// <remarks>Unlike a draft, this includes the files that a round hasn't reached yet.</remarks>
internal sealed class UnpublishedFiles(SyncContext context, ChangeTracker tracker, EntryInodes inodes)
{
    private const int Block = TreeBatch.BlockBytes;

    // The number of blocks that an estimate compares, because commits would have to wait for a full comparison. The
    // standard error is at most 1/128 of the files' length. Up to 16 MiB, every block is compared.
    private const int Samples = 4096;

    /// <summary>Estimates the size of the files' data that their replicated versions lack.</summary>
    /// <remarks>
    /// Deleted, truncated and overwritten data isn't subtracted, because it is freed only after all changes are staged.
    /// </remarks>
    internal long MeasureGrowth()
    {
        UnpublishedFile[] files = [.. List()];
        long share = Math.Max(1, files.Sum(static file => file.CommonSize) / Samples);
        return files.Sum(file => MeasureGrowth(file, samples: 1 + (file.CommonSize / share)));
    }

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
                context.Tree.TryFind(FindOrigin(path, status), out TreeEntry old);
                if ((old.Size, old.Attributes.ModifiedNs) != (status.Size, status.Attributes.ModifiedNs))
                {
                    yield return new UnpublishedFile(path, status.Size, old.Size);
                }
            }
        }
    }

    // Holes aren't sent or stored.
    private long MeasureGrowth(UnpublishedFile file, long samples)
    {
        try
        {
            using ILocalFile? opened = context.Local.Open(file.Path, isWritable: false);
            return opened is null
                ? 0
                : RoundUp(opened.CountData(file.CommonSize, file.Size)) + EstimateOverwritten(file, opened, samples);
        }
        catch (IOException)
        {
            return Math.Max(0, file.Size - file.OldSize);
        }
    }

    // Only the blocks that differ are sent, even for a new inode. One block represents each slice of the data, and its
    // position varies, so that a regular pattern of changes is neither always found nor always missed.
    private long EstimateOverwritten(UnpublishedFile file, ILocalFile opened, long samples)
    {
        long size = file.CommonSize;
        using ITreeContent? old = size == 0 ? null : context.Tree.Open(FindOrigin(file.Path, opened.Stat()));
        if (old is not { Entry.Kind: TreeEntryKind.File })
        {
            return 0;
        }

        (long bytes, long from, long hole, long passed) = (0, 0, 0, 0);
        long slice = Math.Max(Block, RoundUp(1 + ((opened.CountData(0, size) - 1) / samples)));
        while (from < size && (from = opened.FindData(from)) < size)
        {
            // A slice continues after a hole, so that fragmentation doesn't increase the number of samples.
            hole = from < hole ? hole : Math.Clamp(opened.FindHole(from), from + 1, size);
            long first = from / Block * Block;
            long start = first - (passed % slice);
            long length = Math.Min(slice, RoundUp(size) - start);
            long to = RoundUp(Math.Clamp(start + length, from + 1, hole));
            ulong hash = XxHash3.HashToUInt64(file.Path.Bytes.Span, seed: passed / slice * slice);
            long sample = start + ((long)(hash % (ulong)length) / Block * Block);
            bytes += sample >= first && sample < to && Differs(opened, old, sample, size) ? length : 0;
            (passed, from) = (passed + to - first, to);
        }

        return bytes;
    }

    private static long RoundUp(long bytes) => BlockHeap.CountBlocks(bytes) * Block;

    private static bool Differs(ILocalFile file, ITreeContent old, long offset, long size)
    {
        int length = (int)Math.Min(Block, size - offset);
        Span<byte> local = stackalloc byte[length];
        Span<byte> replica = stackalloc byte[length];
        return !local[..file.Read(offset, local)].SequenceEqual(replica[..old.Read(offset, replica)]);
    }

    // The contents of a directory that was created or moved here may have had no events.
    private bool NeedsScan(TreePath directory, in LocalStatus status) =>
        tracker.Observe(directory, isScanned: false).Changes.ScanAt > 0 || inodes.FindSource(status) != directory;

    // A renamed file isn't sent again, but a hard link is.
    private TreePath FindOrigin(TreePath path, in LocalStatus status) =>
        inodes.FindSource(status) is { } source && Stat(source).Inode != status.Inode ? source : path;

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
internal readonly record struct UnpublishedFile(TreePath Path, long Size, long OldSize)
{
    /// <summary>The length of the part that both versions have, without a block that has been extended.</summary>
    internal long CommonSize => Size > OldSize ? OldSize / TreeBatch.BlockBytes * TreeBatch.BlockBytes : Size;
}
