namespace Graft.Run.Files;

/// <summary>Packs operations into batches, and sends them in order with bounded memory. Not thread-safe.</summary>
/// <remarks>
/// No operation that changes the tree is sent before all earlier ones have succeeded. After an exception, call
/// <see cref="AbortAsync"/>.
/// </remarks>
internal sealed class BatchSender(PageRun run, TimeProvider time)
{
    private const int BufferedBytesMax = 64 << 20;

    private readonly Queue<SentBatch> _inFlight = new();
    private readonly StageWindow _window = new();

    // The uploads that may have blocks in the tree and aren't published yet.
    private readonly HashSet<ulong> _uploads = [];
    private readonly TreeBatch _batch = run.NewBatch();
    private readonly TreeBatch _trial = run.NewBatch();

    // The size of the blocks that have been added to each of those uploads.
    private Dictionary<ulong, long> _uploadBytes = [];

    // The path of each operation in the batch, for messages.
    private List<TreePath> _paths = [];
    private bool _changesTree;
    private long _bytesInFlight;

    // The size of the blocks in the batch.
    private long _batchBytes;
    private long _storedBytes;

    /// <summary>The number of bytes of file contents that have been added.</summary>
    internal long StagedBytes { get; private set; }

    /// <summary>The size of the blocks that the cluster has accepted for unpublished uploads. Thread-safe.</summary>
    internal long StoredBytes => Volatile.Read(ref _storedBytes);

    /// <summary>Whether blocks wait in memory, so that a paused application doesn't wait for the network.</summary>
    internal bool IsBuffering { get; set; }

    internal ulong BeginUpload()
    {
        ulong upload = run.NextUpload();
        _uploads.Add(upload);
        return upload;
    }

    /// <summary>Stages consecutive blocks. The bytes are copied.</summary>
    internal async ValueTask AddWriteAsync(TreePath path, ulong upload, long offset, ReadOnlyMemory<byte> bytes)
    {
        StagedBytes += bytes.Length;
        while (!bytes.IsEmpty)
        {
            if (_batch.Length >= _window.BatchBytes || _batch.WriteBytesAvailable == 0)
            {
                await SendAsync();
                await (IsBuffering && _bytesInFlight >= _window.Bytes ? AddFenceAsync(path) : default);
            }

            int available = Math.Min(_batch.WriteBytesAvailable, _window.BatchBytes - _batch.Length);
            int length = Math.Min(bytes.Length, Math.Max(1, available / TreeBatch.BlockBytes) * TreeBatch.BlockBytes);
            if (!_batch.TryAddWrite(upload, (uint)(offset / TreeBatch.BlockBytes), bytes.Span[..length]))
            {
                throw TooLarge(path);
            }

            _paths.Add(path);
            long stored = BlockHeap.CountBlocks(length) * TreeBatch.BlockBytes;
            _batchBytes += stored;
            _uploadBytes[upload] = _uploadBytes.GetValueOrDefault(upload) + stored;
            (offset, bytes) = (offset + length, bytes[length..]);
        }
    }

    /// <summary>Orders later writes after earlier ones, which they may overwrite.</summary>
    /// <remarks>Only batches without any other operation can overtake each other, and no upload has number 0.</remarks>
    internal ValueTask AddFenceAsync(TreePath path) => AppendAsync(new(path, static batch => batch.TryAddDiscard(0)));

    /// <summary>Applies operations in as many log entries as they need.</summary>
    internal async ValueTask ApplyAsync(IEnumerable<PlannedOperation> operations)
    {
        foreach (PlannedOperation operation in operations)
        {
            await AppendAsync(operation);
            _changesTree = true;
        }

        await FlushAsync();
    }

    /// <summary>Returns whether operations that can't be deferred fit into the log entry of a publication.</summary>
    internal bool CanPublish(List<PlannedOperation> structure) =>
        TryEncode(structure) && _trial.TryAddApplyDeferred(0, 0);

    /// <summary>Applies operations in one log entry.</summary>
    /// <param name="structure">The first operations, which must pass <see cref="CanPublish"/>.</param>
    /// <param name="contents">Any number of operations that can be deferred.</param>
    /// <param name="published">The uploads that the operations consume.</param>
    /// <param name="kept">The uploads that a later publication needs. All others are discarded.</param>
    /// <param name="commit">A transaction that may be sent right behind that entry.</param>
    internal async ValueTask PublishAsync(
        List<PlannedOperation> structure,
        List<PlannedOperation> contents,
        IEnumerable<ulong> published,
        HashSet<ulong> kept,
        WaitingCommit? commit = null
    )
    {
        contents = [.. contents, .. _uploads.Except(published).Except(kept).Select(PlanDiscard)];
        if (Planted.PublicationSplit)
        {
            await ApplyAsync(structure);
            structure = [];
        }

        List<PlannedOperation> entry = [.. structure, .. contents];
        if (!TryEncode(entry))
        {
            entry = [.. structure, await DeferAsync(contents)];
        }
        else if (!_batch.HasRoomFor(_trial))
        {
            await SendAsync();
        }

        foreach (PlannedOperation operation in entry)
        {
            _paths.Add(operation.TryAdd(_batch) ? operation.Path : throw TooLarge(operation.Path));
        }

        _changesTree = true;
        await SendAsync(commit);
        await FlushAsync();
        Retain(kept);
    }

    /// <summary>Frees the blocks of all uploads except the given ones.</summary>
    internal async ValueTask DiscardExceptAsync(HashSet<ulong> kept)
    {
        if (!_uploads.IsSubsetOf(kept))
        {
            await FlushAsync();
            await ApplyAsync(_uploads.Except(kept).Select(PlanDiscard));
            Retain(kept);
        }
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
    }

    /// <summary>Drops the unsent operations, and frees the blocks of all uploads.</summary>
    internal async ValueTask AbortAsync()
    {
        while (_inFlight.Count > 0)
        {
            await _inFlight.Dequeue().Outcome;
        }

        _batch.Clear();
        (_paths, _bytesInFlight, _changesTree, _batchBytes) = ([], 0, false, 0);
        _uploadBytes.Clear();
        Volatile.Write(ref _storedBytes, 0);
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

    private static PlannedOperation PlanDiscard(ulong upload) => new(default, batch => batch.TryAddDiscard(upload));

    private static BatchRefusedException TooLarge(TreePath path) =>
        new(path, "The operation exceeds the maximum size of a command.");

    // Forgets the other uploads. No batch may be in flight.
    private void Retain(HashSet<ulong> kept)
    {
        _uploads.IntersectWith(kept);
        _uploads.TrimExcess();
        _uploadBytes = _uploads.ToDictionary(static upload => upload, upload => _uploadBytes.GetValueOrDefault(upload));
        Volatile.Write(ref _storedBytes, _uploadBytes.Values.Sum());
    }

    private bool TryEncode(List<PlannedOperation> operations)
    {
        _trial.Clear();
        return operations.TrueForAll(operation => operation.TryAdd(_trial));
    }

    // Stages operations, and returns the one that applies them. Leaves the batch empty.
    private async ValueTask<PlannedOperation> DeferAsync(List<PlannedOperation> operations)
    {
        await SendAsync();
        (ulong upload, int batches) = (BeginUpload(), 0);
        TreeBatch deferred = _batch.NewDeferred();
        for (int next = 0; next < operations.Count; batches++)
        {
            TreePath first = operations[next].Path;
            while (next < operations.Count && operations[next].TryAdd(deferred))
            {
                next++;
            }

            await AppendAsync(new(first, batch => deferred.Count > 0 && batch.TryAddDefer(upload, deferred)));
            await SendAsync();
            deferred.Clear();
        }

        return new(operations[0].Path, batch => batch.TryAddApplyDeferred(upload, batches));
    }

    private async ValueTask AppendAsync(PlannedOperation operation)
    {
        if (_batch.Length >= StageWindow.BatchBytesMax || !operation.TryAdd(_batch))
        {
            await SendAsync();
            if (!operation.TryAdd(_batch))
            {
                throw TooLarge(operation.Path);
            }
        }

        _paths.Add(operation.Path);
    }

    private async ValueTask SendAsync(WaitingCommit? commit = null)
    {
        while (
            _inFlight.Count > 0 && (_changesTree || _bytesInFlight >= (IsBuffering ? BufferedBytesMax : _window.Bytes))
        )
        {
            await ReceiveAsync();
        }

        if (_batch.Count > 0)
        {
            long now = time.GetTimestamp();
            _bytesInFlight += _batch.Length;
            _inFlight.Enqueue(new(SendBatchAsync(_batchBytes, commit), _batch.Length, _paths, _bytesInFlight, now));
        }

        // The operations are encoded by now. A new buffer for each batch would fill the large object heap.
        _batch.Clear();
        (_paths, _changesTree, _batchBytes) = ([], false, 0);
    }

    // Counts the bytes at once, because a later batch may be rejected before this one's outcome is received.
    private async Task<BatchOutcome> SendBatchAsync(long contentBytes, WaitingCommit? commit)
    {
        BatchOutcome outcome = await run.SendAsync(_batch, commit);
        Interlocked.Add(ref _storedBytes, outcome.Outcome == PageOutcome.Done ? contentBytes : 0);
        return outcome;
    }

    private async ValueTask ReceiveAsync()
    {
        (Task<BatchOutcome> sent, int bytes, List<TreePath> paths, long backlog, long sentAt) = _inFlight.Dequeue();
        _bytesInFlight -= bytes;
        BatchOutcome outcome = await sent;
        if (outcome.Outcome != PageOutcome.Done)
        {
            throw new BatchRefusedException(paths[Math.Min(outcome.Position, paths.Count - 1)], outcome.Reason)
            {
                IsRunOver = outcome.Outcome == PageOutcome.RunIsOver,
                IsPartial = outcome.Index != 0,
                IsDiskFull = outcome.IsDiskFull,
            };
        }

        _window.Record(backlog, time.GetElapsedTime(sentAt));
    }

    private readonly record struct SentBatch(
        Task<BatchOutcome> Outcome,
        int Bytes,
        List<TreePath> Paths,
        long Backlog,
        long SentAt
    );
}

/// <summary>Thrown when the cluster doesn't apply an operation on the tree.</summary>
internal sealed class BatchRefusedException(TreePath path, string reason) : Exception(reason)
{
    /// <summary>The path of the operation, which is empty if it has none.</summary>
    internal TreePath Path => path;

    internal bool IsRunOver { get; init; }

    /// <inheritdoc cref="BatchOutcome.IsDiskFull"/>
    internal bool IsDiskFull { get; init; }

    /// <summary>Whether the batch is in the log, so that its earlier operations were applied.</summary>
    internal bool IsPartial { get; init; }
}
