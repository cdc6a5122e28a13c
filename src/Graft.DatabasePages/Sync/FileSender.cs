namespace Graft.DatabasePages;

/// <summary>Sends the blocks in which local files differ from the replica. Not thread-safe.</summary>
internal sealed class FileSender(SyncContext context, ChangeTracker tracker, BatchSender sender)
{
    private const int Block = TreeBatch.BlockBytes;
    private const int ChunkBytes = 256 << 10;

    // Up to this size a file is compared whenever a writer closes it, which finds writes through a memory mapping.
    private const int ComparedAtCloseMax = 16 << 20;

    private readonly byte[] _local = new byte[ChunkBytes];
    private readonly byte[] _replica = new byte[ChunkBytes];

    /// <summary>Makes a file in the tree equal to a local file, and confirms the observation.</summary>
    /// <param name="file">The local file.</param>
    /// <param name="seen">The observation that preceded the open.</param>
    /// <param name="path">The file in the tree, which must be settled.</param>
    /// <param name="move">
    /// A rename of the tree's file to apply in the same log entry, so that the new name never has older contents.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    internal async ValueTask SendAsync(
        ILocalFile file,
        Observation seen,
        TreePath path,
        PendingMove? move,
        CancellationToken cancellation
    )
    {
        LocalStatus status = file.Stat();
        if (tracker.IsLinked(seen.Path, status))
        {
            tracker.WatchFile(seen.Path, file);
            status = file.Stat();
        }

        bool beginsPrefix = status.Size > context.SmallFileBytes && tracker.NeedsPrefix(seen.Path);
        if (beginsPrefix)
        {
            tracker.BeginPrefix(seen.Path);
            status = file.Stat();
        }

        using ITreeContent? old = OpenReplica(path);
        var staged = new FileDelta(0, 0, status.Size, old?.Entry.Version ?? 0);
        long from = 0;
        if (old is null || MayDiffer(seen, status, old.Entry))
        {
            from = seen.IsAppendOnly && IsPrefix(old, file, status) ? old!.Entry.Size / Block * Block : 0;
            staged = await StageAsync(file, old, path, staged, (from, status.Size), cancellation);
        }

        if (move is not null)
        {
            await sender.ReserveAsync(path, move.To);
        }

        if (!await TryPublishAsync(seen, path, status, old, staged))
        {
            return;
        }

        if (move is not null)
        {
            await sender.AddMoveAsync(path, move.To);
        }

        bool isFinal = move is null || ReferenceEquals(move, seen.Entry.LastMove);
        sender.WhenApplied(() =>
        {
            tracker.MarkSent(seen.Entry, status.Inode, beginsPrefix && from == 0);
            Confirm(seen, move?.To ?? path, status with { Size = staged.Size }, isFinal, isCompared: from == 0);
        });
    }

    /// <summary>Sends the next slice of a large file that is still being written.</summary>
    /// <returns>Whether more of the file remains to be sent.</returns>
    /// <remarks>
    /// A file that has grown gets its new tail. Any other change starts a pass over the whole file. The path stays
    /// dirty, because only a comparison after the last write proves that the tree has all of the file.
    /// </remarks>
    internal async ValueTask<bool> SendSliceAsync(
        ILocalFile file,
        Observation seen,
        int sliceBytes,
        CancellationToken cancellation
    )
    {
        (DirtyPath entry, LocalStatus status) = (seen.Entry, file.Stat());
        using ITreeContent? old = OpenReplica(seen.Path);
        long known = old?.Entry.Size ?? 0;
        bool isTail = status.Size > known;
        long from = isTail ? known / Block * Block : Math.Min(entry.StreamOffset, status.Size / Block * Block);
        long to = Math.Min(status.Size, Math.Min(status.Size, file.SkipHoles(old, from)) + sliceBytes);
        context.Manifest.Forget(seen.Path, status);
        var staged = new FileDelta(0, 0, isTail ? to : status.Size, old?.Entry.Version ?? 0);
        staged = await StageAsync(file, old, seen.Path, staged, (from, to), cancellation);
        await TryPublishAsync(seen, seen.Path, status, old, staged);
        await sender.FlushAsync();
        entry.StreamedAt = isTail || from == 0 ? seen.Sequence : entry.StreamedAt;
        entry.StreamOffset = to < status.Size ? to : 0;
        return entry.StreamOffset > 0;
    }

    /// <summary>Makes a settled path in the tree a symbolic link.</summary>
    internal async ValueTask SendLinkAsync(TreePath path, LocalStatus status, byte[] target)
    {
        using ITreeContent? old = context.Tree.Open(path);
        byte[] oldTarget = new byte[target.Length + 1];
        if (
            old?.Entry is not { Kind: TreeEntryKind.Link } link
            || link.Attributes != status.Attributes
            || !oldTarget.AsSpan(0, old.Read(0, oldTarget)).SequenceEqual(target)
        )
        {
            await sender.AddParentsAsync(path);
            await sender.AddLinkAsync(path, status.Attributes, target);
        }

        sender.WhenApplied(() =>
        {
            if (context.Tree.TryFind(path, out TreeEntry entry))
            {
                context.Manifest.Add(path, status, entry.Version);
            }
        });
    }

    private ITreeContent? OpenReplica(TreePath path)
    {
        ITreeContent? content = context.Tree.Open(path);
        if (content is { Entry.Kind: not TreeEntryKind.File })
        {
            content.Dispose();
            return null;
        }

        return content;
    }

    // Equal metadata proves nothing for a recent file, which may have been written twice in one clock tick.
    private bool MayDiffer(in Observation seen, in LocalStatus status, in TreeEntry entry) =>
        seen.IsModified
        || (seen.IsClosed && status.Size <= ComparedAtCloseMax)
        || status.Attributes.ModifiedNs >= tracker.SettledNs
        || !context.Manifest.IsCurrent(seen.Path, status, entry);

    // A writer that only appends can still truncate the file, as log rotation does. That changes the old last bytes.
    private bool IsPrefix(ITreeContent? old, ILocalFile file, in LocalStatus status)
    {
        if (old?.Entry.Size is not { } size || size <= context.SmallFileBytes || status.Size < size)
        {
            return false;
        }

        Span<byte> local = _local.AsSpan(0, Block);
        Span<byte> replica = _replica.AsSpan(0, Block);
        return file.Read(size - Block, local) == old.Read(size - Block, replica) && local.SequenceEqual(replica);
    }

    // Missing blocks read as zeros, so the holes of a sparse file are never sent.
    private async ValueTask<FileDelta> StageAsync(
        ILocalFile file,
        ITreeContent? old,
        TreePath path,
        FileDelta staged,
        (long From, long To) range,
        CancellationToken cancellation
    )
    {
        for (long offset = range.From; offset < Math.Min(range.To, staged.Size); offset += ChunkBytes)
        {
            cancellation.ThrowIfCancellationRequested();
            if (old is not null && offset >= old.Entry.Size)
            {
                // An open replica makes the store retain everything that is written meanwhile.
                old.Dispose();
                old = null;
            }

            offset = range.To - offset > ChunkBytes ? file.SkipHoles(old, offset) : offset;
            if (offset >= range.To)
            {
                break;
            }

            int wanted = (int)Math.Min(ChunkBytes, range.To - offset);
            int read;
            try
            {
                read = file.Read(offset, _local.AsSpan(0, wanted));
            }
            catch (IOException)
            {
                await sender.AddDiscardAsync(path, staged.Upload);
                throw;
            }

            staged = read < wanted ? staged with { Size = offset + read } : staged;
            int length = (read + Block - 1) / Block * Block;
            _local.AsSpan(read..length).Clear();
            _replica.AsSpan((old?.Read(offset, _replica.AsSpan(0, length)) ?? 0)..length).Clear();
            for (int start = 0, end; start < length; start = end + Block)
            {
                for (end = start; end < length && Differs(end); )
                {
                    end += Block;
                }

                if (end > start)
                {
                    ulong upload = staged.Upload == 0 ? sender.BeginUpload() : staged.Upload;
                    staged = staged with { Upload = upload, Blocks = staged.Blocks + (uint)((end - start) / Block) };
                    await sender.AddWriteAsync(
                        path,
                        upload,
                        offset + start,
                        _local.AsMemory(start..Math.Min(end, read))
                    );
                }
            }
        }

        return staged;
    }

    private bool Differs(int at) => !_local.AsSpan(at, Block).SequenceEqual(_replica.AsSpan(at, Block));

    private async ValueTask<bool> TryPublishAsync(
        Observation seen,
        TreePath path,
        LocalStatus status,
        ITreeContent? old,
        FileDelta staged
    )
    {
        // The file may have become a database during the read, and a transaction may have torn the copy.
        if (tracker.IsIgnored(seen.Path, isDirectory: false))
        {
            await sender.AddDiscardAsync(path, staged.Upload);
            sender.WhenApplied(() => tracker.Confirm(seen));
            return false;
        }

        if (old is null || staged.Blocks > 0 || staged.Size != old.Entry.Size)
        {
            await sender.AddParentsAsync(path);
            await sender.AddPublishAsync(path, status.Attributes, staged);
        }
        else if (old.Entry.Attributes != status.Attributes)
        {
            await sender.AddAttributesAsync(path, status.Attributes);
        }

        return true;
    }

    private void Confirm(in Observation seen, TreePath path, in LocalStatus status, bool isFinal, bool isCompared)
    {
        if (!isCompared)
        {
            // The periodic scan and the end of the run compare the rest of the file.
            context.Manifest.Forget(path, status);
        }
        else if (context.Tree.TryFind(path, out TreeEntry entry) && entry.Kind == TreeEntryKind.File)
        {
            context.Manifest.Add(path, status, entry.Version);
        }

        // A log that a shell has opened for the application would otherwise delay every commit.
        if (
            isFinal
            && tracker.Confirm(seen, status.Size > context.SmallFileBytes)
            && context.Local.FindWriter(seen.Path, default) is not null
        )
        {
            tracker.AdoptWriters(seen.Path);
        }
    }
}
