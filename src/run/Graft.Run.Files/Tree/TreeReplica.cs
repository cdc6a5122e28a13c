using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// The replica under rules 2: a tree of directories, files, links and databases in a <see cref="PageStore"/>. The
/// store's bytes depend only on the log, so its checksums are the digest.
/// </summary>
internal sealed class TreeReplica : IPageReplica
{
    private const string StoreDirectory = "store";
    private const int FlushesPerFold = 4;
    private const int BuffersPerFold = 32;
    private const int CopyBytes = 1 << 20;

    private readonly IDisk _disk;
    private readonly DiskSpace? _space;
    private readonly PageStore _store;
    private readonly TreeLimits _limits;

    // Guards what readers capture: the view, the pin and the deferred commands. Never held during a disk call.
    private readonly Lock _publishing = new();
    private PagePin _pin;
    private LogIndex _applied;
    private long _partsBytes;
    private long _blockBytes;
    private volatile TreeView _view = TreeView.Empty;
    private Writer? _writer;

    // The commands that the view includes and the store's last commit doesn't.
    private DeferredCommit? _deferred;

    // Whether a command since the store's last commit is not among the deferred ones.
    private bool _needsCommit;

    // Whether the next commit is the first of a state that was migrated or restored.
    private bool _isReplaced;

    /// <summary>Recovers the store in a group's directory, or creates one without a state.</summary>
    /// <param name="disk">The disk, rooted at the group's directory.</param>
    /// <param name="options">The options.</param>
    /// <param name="space">Waits when the disk is full. If null, the write fails.</param>
    /// <param name="halt">Called when the store fails, on any thread.</param>
    internal TreeReplica(IDisk disk, PageOptions options, DiskSpace? space, Action<Exception> halt)
    {
        (_disk, _limits, _space) = (disk, options.Limits, space);
        var store = new PageStoreOptions
        {
            Inline = options.Inline,
            OnDiskFull = space is null ? null : space.Await,
            OnFailure = halt,
            FoldBytes = options.JournalBytesMax,
            FlushBytes = options.JournalBytesMax / FlushesPerFold,
            ScrubBytesPerSecond = options.DigestBytesPerSecond / FlushesPerFold,

            // The application reads its own files, so the replica needs only a small cache.
            CacheBytes = options.JournalBytesMax / BuffersPerFold,
            HashCacheBytes = options.JournalBytesMax / BuffersPerFold / 4,
            DirtyBytesMax = (int)Math.Min(options.JournalBytesMax / BuffersPerFold, int.MaxValue),
        };
        _store = PageStore.Open(disk, StoreDirectory, store);
    }

    public int Rules => SlotTable.Rules;

    public LogIndex Durable => _store.Durable;

    public bool IsDiscarded => _store.Failure is { IsStateLost: true };

    public TreeView View => _view;

    /// <summary>Whether a state was committed, and has not been discarded because of damage.</summary>
    internal bool HasState => _store.HasState;

    /// <inheritdoc cref="PageStore.DiscardReason"/>
    internal string? DiscardReason => _store.DiscardReason;

    /// <summary>The size of the pages that incomplete transactions will write when they commit. Thread-safe.</summary>
    internal long PartsBytes => Volatile.Read(ref _partsBytes);

    /// <summary>The size of a snapshot once the incomplete transactions have committed. Thread-safe.</summary>
    internal long StateBytes => Volatile.Read(ref _blockBytes) + DatabaseBytes + PartsBytes;

    /// <summary>The size of the committed databases. Thread-safe.</summary>
    internal long DatabaseBytes => _view.DatabaseBytes;

    /// <inheritdoc cref="PageStore.ReclaimableBytes"/>
    internal long ReclaimableBytes => _store.ReclaimableBytes;

    internal long JournalBytes => _store.Sizes.JournalBytes;

    /// <inheritdoc cref="PageStore.PendingBytes"/>
    internal long PendingBytes => _store.PendingBytes;

    private Writer Current => _writer ?? throw new InvalidOperationException("The tree is not open.");

    /// <summary>Returns whether a group's directory has a store, with or without a state.</summary>
    internal static bool Exists(IDisk disk) => PageStore.Exists(disk, StoreDirectory);

    /// <inheritdoc cref="PageStore.SetAside"/>
    internal static void SetAside(IDisk disk) => PageStore.SetAside(disk, StoreDirectory);

    /// <inheritdoc cref="PageStore.DeleteFailed"/>
    internal static void DeleteFailed(IDisk disk) => PageStore.DeleteFailed(disk, StoreDirectory);

    /// <summary>
    /// Returns the reason why databases can't be migrated, or null. Only a faulty node can cause one.
    /// </summary>
    internal static string? CheckNames(IReadOnlyList<PageDatabase> databases)
    {
        TreePath[] paths = [.. databases.Select(static database => TreePath.Of(database.Name))];
        int at = Array.FindIndex(paths, path =>
            !path.IsValid || Array.Exists(paths, other => other != path && other.IsAtOrBelow(path))
        );
        return at < 0 ? null : $"The name of the database '{paths[at]}' can't be used as a path.";
    }

    /// <inheritdoc cref="PageStore.Reclaim"/>
    internal void Reclaim(bool cancelsPins) => _store.Reclaim(cancelsPins);

    /// <inheritdoc cref="BatchApplier.Accepts"/>
    internal bool Accepts(ReadOnlyMemory<byte> batch) => _writer?.Batches.Accepts(batch) == true;

    public IReadOnlyList<StateRow> Open()
    {
        using PagePin pin = Pin();
        Begin(TreeState.Load(_store, pin.Version.Tag.Span));
        Current.State.MarkLoaded(pin.Version.Applied.Value);
        Publish();
        return [.. _store.Rows.Select(static row => new StateRow(row.Key, row.Value))];
    }

    /// <summary>Creates an empty tree in this replica, which must have no state. The next commit is durable.</summary>
    /// <param name="run">The latest run.</param>
    /// <param name="index">The log index of the switch.</param>
    internal void Create(LastRun run, LogIndex index)
    {
        Begin(TreeState.Create(_store, run));
        (Current.State.Index, _isReplaced) = (index.Value, true);
    }

    /// <summary>
    /// Copies a state under rules 1 into this replica, which must have none. The next commit is durable.
    /// </summary>
    /// <param name="image">The databases and their incomplete transactions.</param>
    /// <param name="index">The log index of the switch.</param>
    internal async ValueTask MigrateAsync(PageImage image, LogIndex index)
    {
        Create(image.Run, index);
        TreeState state = Current.State;
        Dictionary<int, StagedFile> files = [];
        try
        {
            foreach (PageDatabase database in image.Databases)
            {
                files.Add(database.Id, _store.Stage(database.PageSize));
                files[database.Id].SetPageCount(database.Size);
            }

            await image.ForEachAsync(
                (database, number, page) => files[database.Id].Write(number, page),
                pause: null,
                CancellationToken.None
            );
            foreach ((int position, PageDatabase database) in image.Databases.Index())
            {
                TreeNode node = state.AddDatabase(TreePath.Of(database.Name), position);
                _store.Replace(node.StoreFile, files[database.Id]);
                state.RecordCommit(node, database.Last);
            }
        }
        finally
        {
            DisposeAll(files);
        }

        image.ForEachOpen(part => Current.Transactions.Apply(part), CancellationToken.None);
    }

    public PageAnswer Apply(ReadOnlyMemory<byte> command, LogIndex index)
    {
        Current.State.Index = index.Value;
        DeferredCommit? before = Current.Transactions.Deferred;
        PageAnswer result =
            PageCommand.IsSwitch(command.Span) ? default
            : TreeBatchReader.IsBatch(command.Span) ? ApplyBatch(command)
            : Current.Transactions.Apply(command);
        _needsCommit |= ReferenceEquals(before, Current.Transactions.Deferred);
        return result;
    }

    /// <summary>Sets <see cref="ITreeReader.CompleteSince"/> if the last command has completed the tree.</summary>
    internal void RecordCompletion(DateTimeOffset time)
    {
        if (Current.State.View is { CompleteSince: null, IsComplete: true })
        {
            Current.State.SetCompleteSince(time > DateTimeOffset.UnixEpoch ? time : DateTimeOffset.UnixEpoch);
            _needsCommit = true;
        }
    }

    /// <summary>
    /// Defers the commit of small transactions and batches, so that its write isn't part of their latency, and a page
    /// that they all change is written once.
    /// </summary>
    public bool TryDeferCommit()
    {
        if (_needsCommit || _isReplaced)
        {
            return false;
        }

        Publish();
        return true;
    }

    public void Restore(Stream snapshot)
    {
        Dictionary<int, StagedFile> files = [];
        try
        {
            byte[] tag = TreeSnapshot.Read(snapshot, _store, files);
            foreach (int stale in _view.Files.Keys.Where(id => !files.ContainsKey(id)))
            {
                _store.Delete(stale);
            }

            foreach ((int id, StagedFile file) in files)
            {
                _store.Replace(id, file);
            }

            Begin(TreeState.Load(_store, tag));
            _isReplaced = true;
        }
        finally
        {
            DisposeAll(files);
        }
    }

    public void Commit(StateCommit commit)
    {
        TreeState state = Current.State;
        if (_isReplaced)
        {
            state.MarkLoaded(commit.Applied.Index.Value);
        }

        _store.Commit(
            commit.Applied.Index,
            state.PrepareCommit(),
            [.. commit.Rows.Select(static row => new StoreRow(row.Key, row.Value))],
            commit.ReplacesRows
        );
        (_isReplaced, _needsCommit, Current.Transactions.Deferred) = (false, false, null);
        Publish();
    }

    public void Checkpoint() => _store.Flush();

    public TreeImage Capture()
    {
        lock (_publishing)
        {
            return new Image(_view, _pin.Share(), _deferred) { Applied = _applied };
        }
    }

    public IStateImage CaptureSnapshot() => new TreeSnapshot(Pin());

    public IStateDigest BeginDigest()
    {
        using PagePin pin = Pin();
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(pin.Version.Tag.Span);
        foreach (int id in pin.Version.FileIds)
        {
            FileVersion file = pin.Version.File(id);
            writer.Write(id);
            writer.Write(file.PageSize);
            writer.Write(file.PageCount);
            writer.Write(file.Checksum);
        }

        return StateDigest.Of(StateDigest.Of(bytes.ToArray()));
    }

    public void Dispose()
    {
        _store.Dispose();
        _pin.Dispose();
    }

    public void Destroy()
    {
        Dispose();
        PageStore.Destroy(_disk, StoreDirectory);
    }

    /// <summary>Returns how much a command adds to the files and to <see cref="PartsBytes"/>. Thread-safe.</summary>
    internal long GrowthOf(ReadOnlyMemory<byte> command)
    {
        if (TreeBatchReader.IsBatch(command.Span))
        {
            return Math.Max(0, TreeBatchReader.LengthOf(command.Span));
        }

        if (PageCommand.TryRead(command) is not { Kind: PageCommandKind.Part or PageCommandKind.Commit } pages)
        {
            return 0;
        }

        TreeView view = _view;
        long before =
            TreePath.Of(pages.Database) is { IsValid: true } path
            && view.Find(path) is { Kind: TreeEntryKind.Database } node
            && view.Files.TryGetValue(node.StoreFile, out DatabaseFile? file)
                ? file.Bytes
                : 0;
        return Math.Max(0, ((long)pages.Size * pages.PageSize) - before - PartsBytes);
    }

    // Disposing a file that the store has taken does nothing.
    private static void DisposeAll(Dictionary<int, StagedFile> files)
    {
        foreach (StagedFile file in files.Values)
        {
            file.Dispose();
        }
    }

    // Of a batch's changes to the store, readers need only the heap's pages. The view has everything else.
    private PageAnswer ApplyBatch(ReadOnlyMemory<byte> command)
    {
        (BlockHeap heap, DeferredCommit? earlier) = (Current.State.Heap, Current.Transactions.Deferred);
        List<uint> pages = heap.Changed = [];
        PageAnswer result = Current.Batches.Apply(command);
        heap.Changed = null;
        if (DeferredCommit.IsWorthwhile((long)pages.Count * TreeBatch.BlockBytes, earlier))
        {
            Current.Transactions.Deferred = new DeferredCommit(
                BlockHeap.HeapFile,
                [.. pages],
                heap.Copy(pages),
                earlier
            );
        }

        return result;
    }

    private PagePin Pin() => _store.Pin(PinKind.Protected);

    private void Publish()
    {
        Volatile.Write(ref _partsBytes, Current.State.PartsBytes);
        Volatile.Write(ref _blockBytes, Current.State.BlockBytes);
        PagePin pin = Pin();
        lock (_publishing)
        {
            _pin.Dispose();
            (_view, _pin, _deferred) = (Current.State.View, pin, Current.Transactions.Deferred);
            _applied = _deferred is null ? pin.Version.Applied : new LogIndex(Current.State.Index);
        }

        if (_deferred is null && _space is { } space && space.IsTight(() => StateBytes))
        {
            space.ReusableBytes = MeasureFreePages(pin.Version);
        }
    }

    // Reads the size of the largest database's freelist (https://sqlite.org/fileformat2.html#the_database_header).
    private long MeasureFreePages(PageVersion version)
    {
        const int FreePageCountOffset = 36;
        if (
            _view.Files.IsEmpty
            || _view.Files.MaxBy(static each => each.Value.Bytes) is not (var id, { Size: > 0 } file)
        )
        {
            return 0;
        }

        byte[] first = new byte[file.PageSize];
        version.File(id).Read(1, first);
        uint count = BinaryPrimitives.ReadUInt32BigEndian(first.AsSpan(FreePageCountOffset));
        return count < file.Size ? (long)count * file.PageSize : 0;
    }

    private void Begin(TreeState state) =>
        _writer = new Writer(state, new BatchApplier(state, _limits), new TransactionApplier(_store, state, _limits));

    private sealed record Writer(TreeState State, BatchApplier Batches, TransactionApplier Transactions);

    private sealed class Image(TreeView view, PagePin pin, DeferredCommit? deferred) : TreeImage(view)
    {
        internal override StoredPages OpenPages(int storeFile)
        {
            FileVersion file = pin.Version.File(storeFile);
            return new StoredPages(storeFile, file, View.Files.GetValueOrDefault(storeFile)?.Size, deferred);
        }

        internal override void CopyDatabase(int storeFile, IDiskFile to, CancellationToken cancellation)
        {
            StoredPages file = OpenPages(storeFile);
            long length = (long)file.PageCount * file.PageSize;
            byte[] buffer = new byte[Math.Min(length, CopyBytes)];
            for (long offset = 0; offset < length; offset += buffer.Length)
            {
                cancellation.ThrowIfCancellationRequested();
                Span<byte> run = buffer.AsSpan(0, (int)Math.Min(buffer.Length, length - offset));
                file.ReadMany((uint)(offset / file.PageSize) + 1, run);
                to.Write(run, offset);
            }
        }

        protected override void Close() => pin.Dispose();
    }
}
