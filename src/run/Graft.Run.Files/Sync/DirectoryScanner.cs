using System.Buffers;

namespace Graft.Run.Files;

/// <summary>Finds the changes that produced no event. Not thread-safe.</summary>
internal sealed class DirectoryScanner(SyncContext context, ChangeTracker tracker, FileStager files, ClosedFiles closed)
{
    // The number of names in one step of the periodic scan.
    private const int StepNames = 200;

    private readonly Stack<TreePath> _remaining = new();

    // The large file that the periodic scan is comparing, as it was at the start, and the offset of the next slice.
    private (TreePath Path, LocalStatus Status, ulong Version, long Offset)? _comparison;

    /// <summary>Whether a scan is in progress.</summary>
    internal bool IsSweeping { get; private set; }

    /// <summary>Whether the latest scan covers all roots, rather than only closed files.</summary>
    internal bool IsPeriodic { get; private set; }

    internal ClosedFiles Closed => closed;

    /// <summary>
    /// Begins a scan of all roots, which finds writes through memory mappings and new outside hard links.
    /// </summary>
    internal void BeginSweep()
    {
        (IsSweeping, IsPeriodic) = (true, true);
        context.Manifest.BeginSweep();
        foreach (TreePath root in context.Roots)
        {
            _remaining.Push(root);
        }
    }

    /// <summary>Begins a scan of the files in <see cref="Closed"/>.</summary>
    internal void BeginClosedSweep()
    {
        (IsSweeping, IsPeriodic) = (true, false);
        Array.ForEach(Closed.BeginScan(), _remaining.Push);
    }

    /// <summary>Continues the scan for a short time.</summary>
    internal void Sweep()
    {
        try
        {
            if (_comparison is not null)
            {
                CompareSlice();
            }

            for (int left = StepNames; left > 0 && _comparison is null && _remaining.TryPop(out TreePath path); left--)
            {
                Visit(path);
            }
        }
        catch (IOException)
        {
            // A file that became unreadable fails a round only if it also changes.
        }

        if (_remaining.Count == 0 && _comparison is null)
        {
            IsSweeping = false;
            if (IsPeriodic)
            {
                context.Manifest.EndSweep(context.ListOtherRoots());
            }
            else
            {
                Closed.EndScan();
            }
        }
    }

    private void Visit(TreePath path)
    {
        LocalStatus status = context.Local.Stat(path);
        if (tracker.IsIgnored(path, status.Kind == LocalKind.Directory))
        {
            return;
        }

        // A file with several names needs its own watch before its metadata can prove anything.
        status = tracker.WatchIfLinked(path, status) ? context.Local.Stat(path) : status;
        if (status.Kind == LocalKind.Directory)
        {
            foreach (byte[] name in context.Local.List(path) ?? [])
            {
                _remaining.Push(path.Child(name));
            }
        }
        else if (status.Kind is LocalKind.File or LocalKind.Link && !context.IsUnchanged(path, status))
        {
            // Commits would wait for a round that compares a large file, which is usually a log that hasn't changed.
            if (status.Size > context.SmallFileBytes && context.Tree.TryFind(path, out TreeEntry entry))
            {
                _comparison = (path, status, entry.Version, 0);
            }
            else if (!tracker.IsDirty(path))
            {
                tracker.MarkForComparison(path);
            }
        }
    }

    // Only reads, so a rename or a write between two slices causes at most a needless round.
    private void CompareSlice()
    {
        (TreePath path, LocalStatus before, ulong version, long offset) = _comparison!.Value;
        _comparison = null;
        using ILocalFile? file = context.Local.Open(path, isWritable: false);
        using ITreeContent? replica = context.Tree.Open(path);
        if (file is null || replica is not { Entry: { Kind: TreeEntryKind.File } entry })
        {
            return;
        }

        LocalStatus status = file.Stat();
        long end = Math.Min(before.Size, Math.Min(status.Size, entry.Size));
        offset = Math.Min(end, file.SkipHoles(replica, offset));
        int length = (int)Math.Min(context.SmallFileBytes, end - offset);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(2 * length);
        Span<byte> local = buffer.AsSpan(0, file.Read(offset, buffer.AsSpan(0, length)));
        bool isEqual = local.SequenceEqual(buffer.AsSpan(length, replica.Read(offset, buffer.AsSpan(length, length))));
        ArrayPool<byte>.Shared.Return(buffer);
        bool hasSameMetadata =
            (status.Size, status.Attributes.ModifiedNs, status.Attributes.Mode)
            == (entry.Size, entry.Attributes.ModifiedNs, entry.Attributes.Mode);
        if (!isEqual && tracker.IsDirty(path))
        {
            // An unpublished write probably explains the difference, so commits must not wait for the whole file.
            files.AddWritten(status.Inode, [(offset, offset + length)]);
            _comparison = offset + length < end ? (path, before, 0, offset + length) : null;
        }
        else if (isEqual && offset + length < end)
        {
            _comparison = (path, before, version, offset + length);
        }
        else if (!isEqual || !(hasSameMetadata || tracker.IsDirty(path)))
        {
            tracker.MarkForComparison(path);
        }
        else if (hasSameMetadata && status == before && entry.Version == version && !tracker.IsRecent(status))
        {
            context.Manifest.Add(path, status, version);
        }
    }
}
