using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Writes a backup to the log during a maintenance run. Sends only what differs from the replica.</summary>
/// <param name="run">The maintenance run.</param>
/// <param name="machine">This node's replica, which only this object changes during the run.</param>
/// <param name="cancellationToken">Canceled when this node loses leadership or stops.</param>
internal sealed class TreeRestore(PageRun run, PageStateMachine machine, CancellationToken cancellationToken)
{
    private const SystemCall GetUser = (SystemCall)107;
    private const SystemCall GetGroup = (SystemCall)108;

    private readonly byte[] _buffer = new byte[TreeItem.BufferBytes];
    private readonly byte[] _other = new byte[TreeItem.BufferBytes];
    private readonly Dictionary<TreePath, EntryAttributes> _directories = [];
    private TreeBatch? _batch;

    /// <summary>Whether the replicated data may have changed.</summary>
    internal bool MayHaveChanged { get; private set; }

    /// <summary>The limits of the replica's tree.</summary>
    internal TreeLimits Limits { get; init; } = new();

    internal TrashPolicy TrashPolicy { get; init; } = new();

    private ITreeReader Tree => machine.Tree;

    /// <summary>Returns the kind that an entry has in a backup. A root that is a file stands for a database.</summary>
    internal static TreeEntryKind KindOf(TreePath path, in TreeEntry entry) =>
        path.IsRoot && entry.Kind == TreeEntryKind.File ? TreeEntryKind.Database : entry.Kind;

    /// <summary>Replaces one database in a single transaction.</summary>
    /// <exception cref="IOException">The cluster rejected the transaction, or its outcome is unknown.</exception>
    internal async Task ReplaceDatabaseAsync(TreeItem item)
    {
        var layout = DatabaseLayout.Of(item);
        int size = layout.PageSize;
        PageCommit commit = run.Begin(item.Path.ToString(), number: 1, size, layout.PageCount);
        using ITreeContent? old = Tree.Open(item.Path);
        long comparable = old is { Pages: { } pages } && pages.PageSize == size ? old.Entry.Size : 0;
        long length = (long)layout.PageCount * size;
        uint[] numbers = new uint[_buffer.Length / size];
        for (long offset = 0; offset < length; offset += _buffer.Length)
        {
            cancellationToken.ThrowIfCancellationRequested();
            int bytes = item.Read(offset, _buffer.AsMemory(0, (int)Math.Min(_buffer.Length, length - offset))).Length;
            int known = offset < comparable ? old!.Read(offset, _other) : 0;
            int count = 0;
            if (offset == 0)
            {
                layout.WriteTo(_buffer);
            }

            for (int at = 0; at < bytes; at += size)
            {
                Span<byte> page = _buffer.AsSpan(at, size);
                if (offset + at == 0 || at >= known || !page.SequenceEqual(_other.AsSpan(at, size)))
                {
                    page.CopyTo(_buffer.AsSpan(count * size));
                    numbers[count++] = (uint)((offset + at) / size) + 1;
                }
            }

            bool isLast = offset + bytes == length;
            if (count > 0 || isLast)
            {
                PageOutcome outcome = await commit.SendAsync(
                    numbers.AsMemory(0, count),
                    _buffer.AsMemory(0, count * size),
                    isLast
                );
                MayHaveChanged |= isLast && outcome != PageOutcome.Refused;
                ThrowIfFailed(outcome, commit.Reason);
            }
        }
    }

    /// <summary>Replaces the roots that a backup contains, and leaves all other roots unchanged.</summary>
    /// <remarks>
    /// The application can't start from the first change until the last. The roots are marked as incomplete
    /// meanwhile, so that an interrupted restore can be finished only by one that replaces all of them.
    /// </remarks>
    /// <param name="items">The backup's items.</param>
    /// <param name="kinds">The kind of each of those items.</param>
    /// <exception cref="IOException">The cluster rejected a change, or its outcome is unknown.</exception>
    internal async Task ReplaceRootsAsync(
        IEnumerable<TreeItem> items,
        IReadOnlyDictionary<TreePath, TreeEntryKind> kinds
    )
    {
        foreach ((byte[] name, TreeEntry entry) in Tree.List(default))
        {
            var root = new TreePath(name);
            if (Tree.IsRestoring && entry.IsIncomplete && !kinds.ContainsKey(root))
            {
                throw new IOException($"an interrupted restore left {root} incomplete, and this backup lacks it.");
            }
        }

        await MakeRoomAsync(kinds);

        // In a full tree, the new roots must wait for the deletions.
        TreePath[] roots = [.. kinds.Keys.Where(static path => path.IsRoot)];
        TreePath[] added = [.. roots.Where(root => !Tree.TryFind(root, out _))];
        TreePath[] postponed = Tree.EntryCount + added.Length > Limits.EntriesMax ? added : [];
        await AddAsync(static batch => batch.TryAddRestoring(true));
        if (Tree.TryFind(TrashFolder.Parent, out TreeEntry folders) && folders.IsIncomplete)
        {
            // The backup ends the wait after a wipe.
            await AddAsync(static batch => batch.TryAddIncomplete(TrashFolder.Parent, isIncomplete: false));
        }

        await MarkRootsAsync(roots.Except(postponed), kinds, isIncomplete: true);
        await FlushAsync();

        // Deleting first keeps the tree within its limits. The next run must not add the trash of release 0.6.0 to
        // the backup's files.
        var pending = new Stack<TreePath>([
            .. roots,
            .. roots.Select(static root => TreePath.Trash.Child(root.Bytes.Span)),
        ]);
        while (pending.TryPop(out TreePath path))
        {
            if (Tree.TryFind(path, out TreeEntry entry) && KindOf(path, entry) != kinds.GetValueOrDefault(path))
            {
                TreePath deleted = path;
                await AddAsync(batch => batch.TryAddDelete(deleted));
                continue;
            }

            foreach ((byte[] name, _) in Tree.List(path))
            {
                pending.Push(path.Child(name));
            }
        }

        await MarkRootsAsync(postponed, kinds, isIncomplete: true);
        await FlushAsync();
        foreach (TreeItem item in items)
        {
            await ReplaceAsync(item);
        }

        await FlushAsync();
        await MarkRootsAsync(roots, kinds, isIncomplete: false);
        await AddAsync(static batch => batch.TryAddRestoring(false));
        await FlushAsync();
    }

    private static void ThrowIfFailed(PageOutcome outcome, string reason)
    {
        if (outcome != PageOutcome.Done)
        {
            throw new IOException(reason.Length > 0 ? reason : "This node is no longer the leader.");
        }
    }

    // The trash must not keep a backup from fitting into the limits of the tree.
    private async Task MakeRoomAsync(IReadOnlyDictionary<TreePath, TreeEntryKind> kinds)
    {
        var trash = new Trash(Tree, run, TrashPolicy, TimeProvider.System);
        run.FreeSpace = trash.FreeForCommandAsync;
        int replaced = kinds.Keys.Where(static path => path.IsRoot).Sum(root => Tree.Measure(root).Entries);
        await trash.FreeEntriesAsync((long)Tree.EntryCount - replaced + kinds.Count - Limits.EntriesMax);
        await trash.FreeDatabasesAsync(
            kinds.Where(static each => each.Value == TreeEntryKind.Database).Select(static each => each.Key),
            Limits.DatabasesMax
        );
    }

    private async Task MarkRootsAsync(
        IEnumerable<TreePath> roots,
        IReadOnlyDictionary<TreePath, TreeEntryKind> kinds,
        bool isIncomplete
    )
    {
        foreach (TreePath root in roots)
        {
            if (Tree.TryFind(root, out _))
            {
                await AddAsync(batch => batch.TryAddIncomplete(root, isIncomplete));
            }
            else if (kinds[root] == TreeEntryKind.Directory)
            {
                await AddAsync(batch => batch.TryAddDirectory(root, default, isIncomplete));
            }
            else
            {
                // A batch can't create a database, so an empty file has the mark until a transaction replaces it.
                await AddAsync(batch => batch.TryAddPublish(root, default, 0, 0, 0));
                await AddAsync(batch => batch.TryAddIncomplete(root, isIncomplete));
            }
        }
    }

    private async Task ReplaceAsync(TreeItem item)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TreePath path = item.Path;
        TreeEntry? old = Tree.TryFind(path, out TreeEntry found) ? found : null;
        EntryAttributes attributes = WithOwner(item, old);
        if (item.Kind == TreeEntryKind.Directory)
        {
            _directories[path] = attributes;
            if (old is null || found.Attributes != attributes || found.IsDropped)
            {
                await AddAsync(batch => batch.TryAddDirectory(path, attributes, isIncomplete: path.IsRoot));
            }

            return;
        }

        if (item.Kind == TreeEntryKind.Database)
        {
            await FlushAsync();
            await ReplaceDatabaseAsync(item);
        }
        else if (old is null || !HasSameContents(item))
        {
            await (
                item.Kind == TreeEntryKind.Link ? WriteLinkAsync(item, attributes) : WriteFileAsync(item, attributes)
            );
            return;
        }

        if (attributes != default && attributes != old?.Attributes)
        {
            await AddAsync(batch => batch.TryAddAttributes(path, attributes));
        }
    }

    private EntryAttributes WithOwner(TreeItem item, TreeEntry? old)
    {
        if (item.Attributes.User != TreeItem.InheritedOwner)
        {
            return item.Attributes;
        }

        (uint user, uint group) =
            old?.Attributes is { } own && own != default ? (own.User, own.Group)
            : _directories.TryGetValue(item.Path.Parent, out EntryAttributes parent) ? (parent.User, parent.Group)
            : ((uint)Linux.Call(GetUser), (uint)Linux.Call(GetGroup));
        return item.Attributes with { User = user, Group = group };
    }

    private bool HasSameContents(TreeItem item)
    {
        using ITreeContent? old = Tree.Open(item.Path);
        if (old?.Entry.Size != item.Size)
        {
            return false;
        }

        long offset = 0;
        foreach (Memory<byte> chunk in item.Chunks(_buffer))
        {
            if (!chunk.Span.SequenceEqual(_other.AsSpan(0, old.Read(offset, _other))))
            {
                return false;
            }

            offset += chunk.Length;
        }

        return true;
    }

    private Task WriteLinkAsync(TreeItem item, EntryAttributes attributes)
    {
        Memory<byte> target = item.Read(0, _buffer);
        return AddAsync(batch => batch.TryAddLink(item.Path, attributes, target.Span));
    }

    private async Task WriteFileAsync(TreeItem item, EntryAttributes attributes)
    {
        ulong upload = item.Size == 0 ? 0 : run.NextUpload();
        for (long offset = 0; offset < item.Size; )
        {
            if (_batch?.WriteBytesAvailable == 0)
            {
                await FlushAsync();
            }

            int available = Math.Min(_buffer.Length, (_batch ??= run.NewBatch()).WriteBytesAvailable);
            Memory<byte> chunk = item.Read(offset, _buffer.AsMemory(0, available));
            uint block = (uint)(offset / TreeBatch.BlockBytes);
            await AddAsync(batch => batch.TryAddWrite(upload, block, chunk.Span));
            offset += chunk.Length;
        }

        uint blocks = (uint)((item.Size + TreeBatch.BlockBytes - 1) / TreeBatch.BlockBytes);
        await AddAsync(batch => batch.TryAddPublish(item.Path, attributes, item.Size, upload, blocks));
    }

    private async Task AddAsync(Func<TreeBatch, bool> tryAdd)
    {
        if (!tryAdd(_batch ??= run.NewBatch()))
        {
            await FlushAsync();
            if (!tryAdd(_batch = run.NewBatch()))
            {
                throw new IOException("An entry of the backup is larger than a log entry.");
            }
        }
    }

    private async Task FlushAsync()
    {
        if (_batch is { Count: > 0 } batch)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _batch = null;
            BatchOutcome sent = await run.SendAsync(batch);
            MayHaveChanged |= sent.Outcome != PageOutcome.Refused || sent.Position > 0;
            ThrowIfFailed(sent.Outcome, sent.Reason);
        }
    }
}
