namespace Graft.DatabasePages;

/// <summary>Packs operations into batches, and sends them in order with bounded memory. Not thread-safe.</summary>
/// <remarks>
/// No operation that changes the tree is sent before all earlier ones have succeeded. After an exception, call
/// <see cref="AbortAsync"/>.
/// </remarks>
internal sealed class BatchSender(PageRun run, SyncContext context)
{
    private const int BatchBytes = 1 << 20;
    private const int BytesInFlightMax = 8 << 20;
    private const int UnappliedPathsMax = 8192;

    // An upper bound for the size of an operation without its paths.
    private const int OperationBytesMax = 64;

    private readonly Queue<Batch> _inFlight = new();

    // The paths that unapplied operations replace or remove, and the directories that they create.
    private readonly HashSet<TreePath> _changed = [];
    private readonly HashSet<TreePath> _created = [];

    // The uploads that may have blocks in the tree and aren't published yet.
    private readonly HashSet<ulong> _uploads = [];
    private Batch _batch = new(run.NewBatch());
    private long _bytesInFlight;

    /// <summary>The number of bytes of file contents that have been added.</summary>
    internal long StagedBytes { get; private set; }

    /// <summary>The changes that are kept back until <see cref="ReleaseAsync"/>. Their contents are staged.</summary>
    internal HeldChanges Held { get; private set; } = new();

    /// <summary>Waits until the replica shows all earlier operations that affect a path.</summary>
    internal ValueTask SettleAsync(TreePath path)
    {
        bool isAffected = _changed.Count + _created.Count > UnappliedPathsMax;
        for (; !isAffected && !path.IsEmpty; path = path.Parent)
        {
            isAffected = _changed.Contains(path);
        }

        return isAffected ? FlushAsync() : default;
    }

    /// <summary>Returns whether a settled path is a directory after the operations that aren't held.</summary>
    internal bool IsDirectory(TreePath path) =>
        _created.Contains(path)
        || (context.Tree.TryFind(path, out TreeEntry entry) && entry.Kind == TreeEntryKind.Directory);

    internal async ValueTask AddDirectoryAsync(TreePath path, EntryAttributes attributes, bool isIncomplete = false)
    {
        await AddAsync(path, batch => batch.TryAddDirectory(path, attributes, isIncomplete));
        (Held.Current is null ? _created : Held.Directories).Add(path);
    }

    /// <summary>Creates the missing directories above a settled path.</summary>
    internal async ValueTask AddParentsAsync(TreePath path)
    {
        // A directory that has been renamed since gets its attributes from its own dirty path.
        const ushort DefaultMode = 0x1ED;
        if (!path.Parent.IsEmpty && !IsDirectory(path.Parent) && !Held.Directories.Contains(path.Parent))
        {
            await AddParentsAsync(path.Parent);
            LocalStatus status = context.Local.Stat(path.Parent);
            await AddDirectoryAsync(
                path.Parent,
                status.Kind == LocalKind.Directory ? status.Attributes : new EntryAttributes(DefaultMode, 0, 0, 0)
            );
        }
    }

    internal ValueTask AddAttributesAsync(TreePath path, EntryAttributes attributes) =>
        AddAsync(path, batch => batch.TryAddAttributes(path, attributes));

    internal async ValueTask AddLinkAsync(TreePath path, EntryAttributes attributes, byte[] target)
    {
        await AddAsync(path, batch => batch.TryAddLink(path, attributes, target));
        (Held.Current is null ? _changed : Held.Files).Add(path);
    }

    internal async ValueTask AddMoveAsync(TreePath from, TreePath to)
    {
        await AddAsync(to, batch => batch.TryAddMove(from, to));
        _changed.Add(from);
        _changed.Add(to);
    }

    internal async ValueTask AddDeleteAsync(TreePath path)
    {
        await AddAsync(path, batch => batch.TryAddDelete(path));
        _changed.Add(path);
    }

    internal ulong BeginUpload()
    {
        ulong upload = run.NextUpload();
        _uploads.Add(upload);
        if (Held.Current is { } change)
        {
            change.Upload = upload;
        }

        return upload;
    }

    /// <summary>Stages consecutive blocks. The bytes are copied.</summary>
    internal async ValueTask AddWriteAsync(TreePath path, ulong upload, long offset, ReadOnlyMemory<byte> bytes)
    {
        StagedBytes += bytes.Length;
        while (!bytes.IsEmpty)
        {
            if (_batch.Operations.Length >= BatchBytes || _batch.Operations.WriteBytesAvailable == 0)
            {
                await SendAsync();
            }

            int length = Math.Min(bytes.Length, Math.Max(TreeBatch.BlockBytes, _batch.Operations.WriteBytesAvailable));
            if (!_batch.Operations.TryAddWrite(upload, (uint)(offset / TreeBatch.BlockBytes), bytes.Span[..length]))
            {
                throw TooLarge(path);
            }

            _batch.Paths.Add(path);
            (offset, bytes) = (offset + length, bytes[length..]);
        }
    }

    internal async ValueTask AddPublishAsync(TreePath path, EntryAttributes attributes, FileDelta file)
    {
        await AddAsync(path, batch =>
            batch.TryAddPublish(path, attributes, file.Size, file.Upload, file.Blocks, file.BaseVersion)
        );
        (Held.Current is null ? _changed : Held.Files).Add(path);
        WhenApplied(() => _uploads.Remove(file.Upload));
    }

    internal async ValueTask AddDiscardAsync(TreePath path, ulong upload)
    {
        if (upload != 0)
        {
            await AddAsync(path, batch => batch.TryAddDiscard(upload));
            WhenApplied(() => _uploads.Remove(upload));
        }
    }

    /// <summary>Reserves batch space, so that a file's change and its move share one log entry.</summary>
    internal ValueTask ReserveAsync(TreePath from, TreePath to) =>
        _batch.Operations.WriteBytesAvailable < (2 * (from.Bytes.Length + OperationBytesMax)) + to.Bytes.Length
        || _batch.Operations.Length >= BatchBytes - (4 * TreePath.BytesMax)
            ? SendAsync()
            : default;

    /// <summary>Runs an action once the replica shows all operations that have been added.</summary>
    internal void WhenApplied(Action action) => (Held.Current?.Actions ?? _batch.Actions).Add(action);

    /// <summary>Applies or drops the held changes, and waits until all operations are applied.</summary>
    /// <remarks>The changes are staged in as many batches as they need, and then applied in one log entry.</remarks>
    /// <param name="displacedAtMax">The changes for later displacements are dropped.</param>
    internal async ValueTask ReleaseAsync(long displacedAtMax)
    {
        await FlushAsync();
        List<HeldChange> changes = Held.All;
        if (changes.Count == 0)
        {
            return;
        }

        Held = new HeldChanges();
        List<HeldChange> applied = changes.FindAll(change => change.DisplacedAt <= displacedAtMax);
        await AddAtomicAsync([.. applied.SelectMany(static change => change.Operations)]);
        _batch.Actions.AddRange(applied.SelectMany(static change => change.Actions));
        foreach (HeldChange change in changes.Where(change => change.DisplacedAt > displacedAtMax))
        {
            await AddDiscardAsync(change.Entry.Path, change.Upload);
        }

        await FlushAsync();
    }

    /// <summary>Waits until all operations are applied.</summary>
    /// <exception cref="BatchRefusedException">An operation was not applied.</exception>
    internal async ValueTask FlushAsync()
    {
        await SendAsync();
        while (_inFlight.Count > 0)
        {
            await ReceiveAsync();
        }

        _changed.Clear();
        _created.Clear();
    }

    /// <summary>Drops the unsent and held operations, and frees the blocks of unfinished uploads.</summary>
    internal async ValueTask AbortAsync()
    {
        while (_inFlight.TryDequeue(out Batch? sent))
        {
            await sent.Outcome!;
        }

        (_batch, _bytesInFlight, Held) = (new Batch(run.NewBatch()), 0, new HeldChanges());
        _changed.Clear();
        _created.Clear();
        while (_uploads.Count > 0)
        {
            TreeBatch discards = run.NewBatch();
            ulong[] added = [.. _uploads.TakeWhile(discards.TryAddDiscard)];
            if ((await run.SendAsync(discards)).Outcome != PageOutcome.Done)
            {
                return;
            }

            _uploads.ExceptWith(added);
        }
    }

    private static BatchRefusedException TooLarge(TreePath path) =>
        new(path, "The operation exceeds the maximum size of a command.");

    // The current batch must be empty.
    private async ValueTask AddAtomicAsync(List<(TreePath Path, Func<TreeBatch, bool> TryAdd)> operations)
    {
        if (operations.Count <= 1)
        {
            await (operations is [var only] ? AddAsync(only.Path, only.TryAdd) : default);
            return;
        }

        (ulong upload, int batches) = (BeginUpload(), 0);
        TreeBatch deferred = _batch.Operations.NewDeferred();
        for (int next = 0; next < operations.Count; batches++)
        {
            TreePath first = operations[next].Path;
            while (next < operations.Count && operations[next].TryAdd(deferred))
            {
                next++;
            }

            await AddAsync(first, batch => deferred.Count > 0 && batch.TryAddDefer(upload, deferred));
            await SendAsync();
            deferred.Clear();
        }

        await AddAsync(operations[0].Path, batch => batch.TryAddApplyDeferred(upload, batches));
        WhenApplied(() => _uploads.Remove(upload));
    }

    private async ValueTask AddAsync(TreePath path, Func<TreeBatch, bool> tryAdd)
    {
        if (Held.Current is { } change)
        {
            change.Operations.Add((path, tryAdd));
            return;
        }

        if (_batch.Operations.Length >= BatchBytes || !tryAdd(_batch.Operations))
        {
            await SendAsync();
            if (!tryAdd(_batch.Operations))
            {
                throw TooLarge(path);
            }
        }

        _batch.Paths.Add(path);
    }

    private async ValueTask SendAsync()
    {
        while (_inFlight.Count > 0 && (!_batch.Operations.HasOnlyWrites || _bytesInFlight >= BytesInFlightMax))
        {
            await ReceiveAsync();
        }

        (Batch batch, _batch) = (_batch, new Batch(_batch.Operations));
        batch.Outcome =
            batch.Operations.Count > 0
                ? run.SendAsync(batch.Operations).AsTask()
                : Task.FromResult(new BatchOutcome(PageOutcome.Done, 0, "", 0));
        _bytesInFlight += batch.Bytes = batch.Operations.Length;
        _inFlight.Enqueue(batch);

        // The operations are encoded by now. A new buffer for each batch would fill the large object heap.
        batch.Operations.Clear();
    }

    private async ValueTask ReceiveAsync()
    {
        Batch batch = _inFlight.Dequeue();
        _bytesInFlight -= batch.Bytes;
        BatchOutcome outcome = await batch.Outcome!;
        if (outcome.Outcome != PageOutcome.Done)
        {
            throw new BatchRefusedException(
                batch.Paths[Math.Min(outcome.Position, batch.Paths.Count - 1)],
                outcome.Reason
            )
            {
                IsRunOver = outcome.Outcome == PageOutcome.RunIsOver,
            };
        }

        batch.Actions.ForEach(static action => action());
    }

    private sealed class Batch(TreeBatch operations)
    {
        /// <summary>The operations, until the batch is sent.</summary>
        internal TreeBatch Operations => operations;

        internal int Bytes { get; set; }

        /// <summary>The path of each operation, for messages.</summary>
        internal List<TreePath> Paths { get; } = [];

        internal List<Action> Actions { get; } = [];

        internal Task<BatchOutcome>? Outcome { get; set; }
    }
}

/// <summary>The blocks in which a local file differs from the tree's.</summary>
/// <param name="Upload">The upload, or 0 if no block differs.</param>
/// <param name="Blocks">The number of blocks in the upload.</param>
/// <param name="Size">The length to publish.</param>
/// <param name="BaseVersion">The version that the blocks patch, or 0 if the tree has no ordinary file there.</param>
internal readonly record struct FileDelta(ulong Upload, uint Blocks, long Size, ulong BaseVersion);

/// <summary>Thrown when the cluster doesn't apply an operation on the tree.</summary>
internal sealed class BatchRefusedException(TreePath path, string reason) : Exception(reason)
{
    internal TreePath Path => path;

    internal bool IsRunOver { get; init; }
}
