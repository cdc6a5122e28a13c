namespace Graft.Run.Files;

/// <summary>Duplicates entries of the tree within one publication. Not thread-safe.</summary>
/// <remarks>Unlike a move, this sends the contents again, but its operations can be deferred.</remarks>
internal sealed class EntryDuplicates(ITreeReader tree, BatchSender sender)
{
    private const int Block = TreeBatch.BlockBytes;
    private const int ChunkBytes = 64 << 10;

    private byte[]? _buffer;

    internal List<PlannedOperation> Operations { get; } = [];

    /// <summary>The uploads that the operations consume.</summary>
    internal List<ulong> Uploads { get; } = [];

    /// <summary>The duplicated files and links, and the paths of their duplicates.</summary>
    internal List<(TreeEntry Original, TreePath Path)> Entries { get; } = [];

    /// <summary>Stages an entry with everything inside it, which must not include a database.</summary>
    internal async ValueTask AddAsync(TreePath from, TreePath to)
    {
        if (tree.TryFind(from, out TreeEntry entry) && entry.Kind == TreeEntryKind.Directory)
        {
            Operations.Add(new(from, batch => batch.TryAddDirectory(to, entry.Attributes)));
            foreach ((byte[] name, _) in tree.List(from))
            {
                await AddAsync(from.Child(name), to.Child(name));
            }

            return;
        }

        using ITreeContent? content = tree.Open(from);
        if (content is null)
        {
            return;
        }

        Entries.Add((entry, to));
        byte[] buffer = _buffer ??= new byte[ChunkBytes];
        if (entry.Kind == TreeEntryKind.Link)
        {
            byte[] target = buffer[..content.Read(0, buffer)];
            Operations.Add(new(from, batch => batch.TryAddLink(to, entry.Attributes, target)));
            return;
        }

        (ulong upload, uint blocks) = (0, 0);
        for (long offset = content.FindData(0); offset < entry.Size; offset = content.FindData(offset + ChunkBytes))
        {
            offset = offset / Block * Block;
            int read = content.Read(offset, buffer);
            upload = upload == 0 ? sender.BeginUpload() : upload;
            blocks += (uint)BlockHeap.CountBlocks(read);
            await sender.AddWriteAsync(from, upload, offset, buffer.AsMemory(..read));
        }

        Uploads.Add(upload);
        Operations.Add(new(from, batch => batch.TryAddPublish(to, entry.Attributes, entry.Size, upload, blocks)));
    }
}
