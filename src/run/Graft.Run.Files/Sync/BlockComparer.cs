namespace Graft.Run.Files;

/// <summary>Stages the blocks in which a local file differs from a <see cref="FileDraft"/>. Not thread-safe.</summary>
internal sealed class BlockComparer(ITreeReader tree, BatchSender sender)
{
    private const int Block = TreeBatch.BlockBytes;
    private const int ChunkBytes = 256 << 10;
    private const int Samples = 8;
    private const int SampleBytes = 128;

    private readonly byte[] _local = new byte[ChunkBytes];
    private readonly byte[] _replica = new byte[ChunkBytes];

    /// <summary>The number of bytes that have been compared.</summary>
    internal long ReadBytes { get; private set; }

    /// <summary>Compares the blocks that overlap some byte ranges, up to a size.</summary>
    /// <returns>The size, which is smaller if the file ended before it.</returns>
    internal async ValueTask<long> CompareAsync(
        FileDraft staged,
        (TreePath Path, ILocalFile File, long Size) local,
        IEnumerable<(long From, long To)> ranges,
        CancellationToken cancellation
    )
    {
        (TreePath path, ILocalFile file, long size) = local;
        using ITreeContent? opened = staged.Origin is { } origin ? tree.Open(origin) : null;
        (ITreeContent? old, long offset) = (opened, 0);
        Queue<(long From, long To)>? earlier = null;
        await (staged.Upload == 0 ? default : sender.AddFenceAsync(path));
        foreach ((long from, long to) in ranges.Order())
        {
            offset = Math.Max(offset, from / Block * Block);
            while (offset < Math.Min(to, size))
            {
                cancellation.ThrowIfCancellationRequested();
                if (old is not null && offset >= old.Entry.Size)
                {
                    // An open replica makes the store retain everything that is written meanwhile.
                    old.Dispose();
                    old = null;
                }

                long end = Math.Min(size, BlockHeap.CountBlocks(Math.Min(to, size)) * Block);
                offset = end - offset > ChunkBytes ? SkipHoles() : offset;
                int wanted = (int)Math.Clamp(end - offset, 0, ChunkBytes);
                int read = wanted == 0 ? 0 : file.Read(offset, _local.AsSpan(0, wanted));
                size = read < wanted ? offset + read : size;
                await (read == 0 ? default : StageChunkAsync(staged, path, old, offset, read));
                offset += wanted;
            }
        }

        return size;

        // Missing blocks read as zeros, so a hole is sent only where the origin or the upload has a block.
        long SkipHoles()
        {
            long data = file.SkipHoles(old, offset);
            if (data == offset)
            {
                return offset;
            }

            earlier ??= new Queue<(long From, long To)>(staged.ListStaged().Order());
            while (earlier.Count > 0 && earlier.Peek().To <= offset)
            {
                earlier.Dequeue();
            }

            return earlier.Count == 0 ? data : Math.Clamp(earlier.Peek().From, offset, data);
        }
    }

    /// <summary>Samples evenly spaced whole blocks below a size, and lists the offsets of those that differ.</summary>
    internal List<long> ListChangedSamples(FileDraft staged, ILocalFile file, long size)
    {
        using ITreeContent? old = staged.Origin is { } origin ? tree.Open(origin) : null;
        List<long> changed = [];
        for (int sample = 0; sample < Samples && size >= Block; sample++)
        {
            long offset = ((size / Block) - 1) * sample / (Samples - 1) * Block;
            ulong hash = staged.FindHash(offset);
            int read = file.Read(offset, _local.AsSpan(0, hash == 0 ? SampleBytes : Block));
            _replica.AsSpan((old?.Read(offset, _replica.AsSpan(0, SampleBytes)) ?? 0)..SampleBytes).Clear();
            ReadOnlySpan<byte> local = _local.AsSpan(0, read);
            if (hash == 0 ? !local.SequenceEqual(_replica.AsSpan(0, SampleBytes)) : staged.Hash(local) != hash)
            {
                changed.Add(offset);
            }
        }

        return changed;
    }

    private async ValueTask StageChunkAsync(FileDraft staged, TreePath path, ITreeContent? old, long offset, int read)
    {
        ReadBytes += read;
        int length = (int)BlockHeap.CountBlocks(read) * Block;
        _local.AsSpan(read..length).Clear();
        _replica.AsSpan((old?.Read(offset, _replica.AsSpan(0, length)) ?? 0)..length).Clear();
        for (int start = 0, end; start < length; start = end + Block)
        {
            end = start;
            while (
                end < length && staged.TryUpdate(offset + end, _local.AsSpan(end, Block), _replica.AsSpan(end, Block))
            )
            {
                end += Block;
            }

            if (end > start)
            {
                staged.Upload = staged.Upload == 0 ? sender.BeginUpload() : staged.Upload;
                await sender.AddWriteAsync(
                    path,
                    staged.Upload,
                    offset + start,
                    _local.AsMemory(start..Math.Min(end, read))
                );
            }
        }
    }
}
