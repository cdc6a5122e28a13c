using System.Buffers.Binary;
using System.Collections.Immutable;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>
/// The tree in the store's open transaction. Keeps the store files and the in-memory view in step, and validates
/// nothing. Not thread-safe.
/// </summary>
internal sealed class TreeState
{
    private const int FirstDatabaseFile = 16;

    // The tag has the store file, the run and the transaction number of each database. Unlike a slot, the tag is part
    // of every commit record anyway, so a transaction writes no page but its own.
    private const int TagEntryBytes = 20;

    // rwxr-xr-x, for the directories that a transaction creates for its database.
    private const ushort DirectoryMode = 0b111_101_101;

    private readonly PageStore _store;
    private readonly SlotTable _slots;
    private readonly IdAllocator _databaseFiles = new(FirstDatabaseFile);
    private readonly Dictionary<ulong, StagedEntry> _uploads = [];
    private readonly Dictionary<string, StagedEntry> _parts = new(StringComparer.Ordinal);

    private TreeState(PageStore store) => (_store, _slots, Heap) = (store, new SlotTable(store), new BlockHeap(store));

    internal TreeView View { get; private set; } = TreeView.Empty;

    internal BlockHeap Heap { get; }

    /// <summary>The log index of the command that is being applied.</summary>
    internal ulong Index { get; set; }

    /// <summary>The number of uploads and incomplete transactions.</summary>
    internal int StagedCount => _uploads.Count + _parts.Count;

    /// <summary>The uncompressed size of the pages of incomplete transactions.</summary>
    internal long PartsBytes =>
        _parts.Count == 0 ? 0 : _parts.Values.Sum(static parts => (long)parts.Pages * parts.Transaction!.PageSize);

    /// <summary>The size of the stored blocks of files, links and uploads.</summary>
    internal long BlockBytes =>
        Heap.UsedBytes
        - (_parts.Count == 0 ? 0 : _parts.Values.Sum(static parts => (long)parts.Blocks) * TreeBatch.BlockBytes);

    /// <summary>Creates an empty tree in a store without files.</summary>
    internal static TreeState Create(PageStore store, LastRun run)
    {
        foreach (int file in (int[])[SlotTable.SlotsFile, BlockHeap.OwnersFile, BlockHeap.HeapFile])
        {
            store.Create(file, TreeBatch.BlockBytes);
        }

        var state = new TreeState(store);
        state.SetRun(run);
        return state;
    }

    /// <summary>Reads the tree from the files in a store's open transaction.</summary>
    /// <param name="store">The store.</param>
    /// <param name="tag">The result of <see cref="PrepareCommit"/> for those files.</param>
    internal static TreeState Load(PageStore store, ReadOnlySpan<byte> tag)
    {
        Dictionary<int, (ulong Run, ulong Number)> last = [];
        for (; !tag.IsEmpty; tag = tag[TagEntryBytes..])
        {
            last.Add(
                BinaryPrimitives.ReadInt32LittleEndian(tag),
                (BinaryPrimitives.ReadUInt64LittleEndian(tag[4..]), BinaryPrimitives.ReadUInt64LittleEndian(tag[12..]))
            );
        }

        var state = new TreeState(store);
        state.Load(last);
        return state;
    }

    /// <summary>Completes the store files for a commit, and returns the commit's tag.</summary>
    internal byte[] PrepareCommit()
    {
        _slots.PrepareCommit();
        Heap.PrepareCommit();
        byte[] tag = new byte[View.Files.Count * TagEntryBytes];
        Span<byte> rest = tag;
        foreach ((int storeFile, DatabaseFile file) in View.Files)
        {
            BinaryPrimitives.WriteInt32LittleEndian(rest, storeFile);
            BinaryPrimitives.WriteUInt64LittleEndian(rest[4..], file.Last.Run);
            BinaryPrimitives.WriteUInt64LittleEndian(rest[12..], file.Last.Number);
            rest = rest[TagEntryBytes..];
        }

        return tag;
    }

    /// <summary>Records the log index of the state that was created or loaded.</summary>
    internal void MarkLoaded(ulong index) => View = View with { LoadedAt = index };

    /// <summary>Begins or ends a run, which discards all uploads and incomplete transactions.</summary>
    internal void SetRun(LastRun run)
    {
        foreach (StagedEntry upload in Planted.UploadSurvivesRun ? [] : _uploads.Values.ToArray())
        {
            Discard(upload);
        }

        foreach (StagedEntry parts in _parts.Values.ToArray())
        {
            Discard(parts);
        }

        View = View with { Run = run };
        _slots.WriteHeader(View);
    }

    internal void SetRestoring(bool isRestoring)
    {
        View = View with { IsRestoring = isRestoring };
        _slots.WriteHeader(View);
    }

    internal void SetCompleteSince(DateTimeOffset time)
    {
        View = View with { CompleteSince = time };
        _slots.WriteHeader(View);
    }

    internal StagedEntry? FindUpload(ulong number) => _uploads.GetValueOrDefault(number);

    internal StagedEntry? FindParts(string database) => _parts.GetValueOrDefault(database);

    internal StagedEntry BeginUpload(ulong number)
    {
        var upload = new StagedEntry(_slots.Allocate(), number);
        _uploads.Add(number, upload);
        _slots.Write(upload);
        return upload;
    }

    /// <summary>Records that a transaction has received another part, and returns its entry.</summary>
    internal StagedEntry UpdateParts(string database, OpenCommit transaction, int pages)
    {
        if (!_parts.TryGetValue(database, out StagedEntry? parts))
        {
            _parts.Add(database, parts = new(_slots.Allocate(), transaction.Number) { Database = database });
        }

        (parts.Transaction, parts.Pages) = (transaction, uint.CreateSaturating((long)parts.Pages + pages));
        _slots.Write(parts);
        return parts;
    }

    /// <summary>Frees a staged entry and its blocks. Does nothing for null.</summary>
    internal void Discard(StagedEntry? staged)
    {
        if (staged is not null)
        {
            staged.Extents.ForEach(Heap.Free);
            _slots.Free(staged.Id);
            Forget(staged);
        }
    }

    /// <summary>Ends a staged entry whose slot and blocks the caller takes over.</summary>
    internal void Forget(StagedEntry staged) =>
        _ = staged.Database is { } database ? _parts.Remove(database) : _uploads.Remove(staged.Number);

    /// <summary>Reserves the slot of a new entry.</summary>
    internal int AllocateId() => _slots.Allocate();

    /// <summary>Stores a changed entry that keeps its path.</summary>
    internal void Update(TreeNode node)
    {
        View = View.Update(node, Index);
        _slots.Write(node);
    }

    /// <summary>
    /// Stores a new or detached entry at a path whose parent is a directory, and deletes what was there.
    /// </summary>
    internal TreeNode Put(TreePath path, TreeNode node)
    {
        Delete(View.Find(path));
        node = node with { Parent = View.Find(path.Parent)!.Id, Name = path.Name.ToArray() };
        View = View.Attach(node, Index);
        if (path.Root == TreePath.Trash)
        {
            View = View with { TrashSize = View.TrashSize + View.Measure(node) };
        }

        _slots.Write(node);
        return node;
    }

    internal void Move(TreeNode node, TreePath to)
    {
        // Detach first, because the entry may be inside the directory that it replaces.
        Detach(node);
        Put(to, node with { MovedAt = Index });
    }

    /// <summary>Deletes an entry and everything inside it. Does nothing for null.</summary>
    internal void Delete(TreeNode? top)
    {
        if (top is null)
        {
            return;
        }

        TreeView before = View;
        Detach(top);
        foreach ((TreeNode node, _) in before.Walk(top))
        {
            if (node.Kind == TreeEntryKind.Database)
            {
                _store.Delete(node.StoreFile);
                _databaseFiles.Free(node.StoreFile);
            }

            Array.ForEach(node.Extents, Heap.Free);
            _slots.Free(node.Id);
            View = View.Remove(node);
        }
    }

    /// <summary>
    /// Adds a database's entry and any missing parents. The caller must create the store file and call
    /// <see cref="RecordCommit"/>.
    /// </summary>
    /// <param name="path">The path, which must not be or lead through anything but directories.</param>
    /// <param name="position">The position for the versions of the new entries.</param>
    internal TreeNode AddDatabase(TreePath path, int position)
    {
        ulong version = TreeEntry.VersionOf(Index, position);
        for (View.FindNearest(path.Parent, out TreePath missing); !missing.IsEmpty; )
        {
            int length = path.Parent.Bytes.Length - missing.Bytes.Length + missing.Root.Bytes.Length;
            Put(
                new TreePath(path.Bytes[..length]),
                new TreeNode(AllocateId(), TreeEntryKind.Directory)
                {
                    Attributes = new EntryAttributes(DirectoryMode, 0, 0, 0),
                    Version = version,
                }
            );
            View.FindNearest(path.Parent, out missing);
        }

        TreeNode? file = View.Find(path) is { Kind: TreeEntryKind.File } found ? found : null;
        return Put(
            path,
            new TreeNode(AllocateId(), TreeEntryKind.Database)
            {
                Attributes = file?.Attributes ?? default,
                IsIncomplete = file?.IsIncomplete == true,
                Version = version,
                StoreFile = _databaseFiles.Allocate(),
            }
        );
    }

    /// <summary>Records a database's last transaction, after its store file was changed.</summary>
    internal void RecordCommit(TreeNode database, (ulong Run, ulong Number) last)
    {
        IPageFile file = _store.File(database.StoreFile);
        View = View.WithFile(database.StoreFile, new DatabaseFile(database.Id, file.PageSize, file.PageCount, last));
    }

    private void Detach(TreeNode node)
    {
        View = View.IsInTrash(node) ? View with { TrashSize = View.TrashSize - View.Measure(node) } : View;
        View = View.Detach(node, Index);
    }

    private void Load(Dictionary<int, (ulong Run, ulong Number)> last)
    {
        Dictionary<int, List<Extent>> owned = Heap.Load();
        List<TreeNode?> nodes = [TreeView.Empty[0]];
        (LastRun run, bool isRestoring, DateTimeOffset? completeSince) = _slots.Load(
            node =>
            {
                nodes.AddRange(Enumerable.Repeat<TreeNode?>(null, node.Id - nodes.Count));
                nodes.Add(
                    owned.Remove(node.Id, out List<Extent>? extents) ? node with { Extents = [.. extents] } : node
                );
            },
            staged =>
            {
                staged.Extents.AddRange(owned.GetValueOrDefault(staged.Id) ?? []);
                staged.Blocks = (uint)staged.Extents.Sum(static extent => extent.Count);
                if (staged.Database is { } database)
                {
                    _parts.Add(database, staged);
                }
                else
                {
                    _uploads.Add(staged.Number, staged);
                }
            }
        );

        TreeNode[] entries = [.. nodes.Skip(1).OfType<TreeNode>()];
        foreach (IGrouping<int, TreeNode> children in entries.GroupBy(static node => node.Parent))
        {
            nodes[children.Key] = nodes[children.Key]! with
            {
                Children = children.ToImmutableSortedDictionary(
                    static node => new ReadOnlyMemory<byte>(node.Name),
                    static node => node.Id,
                    TreeNode.ByteOrder
                ),
            };
        }

        View = new TreeView
        {
            Nodes = [.. nodes],
            Run = run,
            IsRestoring = isRestoring,
            CompleteSince = completeSince,
            EntryCount = entries.Length,
            FileBytes = entries.Sum(static node => node.Size),
            BlockBytes = entries.Sum(static node => node.StoredBytes),
        };
        foreach (TreeNode database in entries.Where(static node => node.Kind == TreeEntryKind.Database))
        {
            _databaseFiles.MarkUsed(database.StoreFile);
            RecordCommit(database, last[database.StoreFile]);
        }

        View = View with { TrashSize = View.Measure(View.Find(TreePath.Trash)) };
    }
}
