namespace Graft.Run.Files;

/// <summary>
/// One incarnation of the application. Only this incarnation may write to the replica until another run begins.
/// </summary>
internal sealed class PageRun
{
    private readonly PageLog _log;
    private readonly CancellationToken _runCancellation;
    private readonly Lock _gate = new();

    // Each completes when its batch and all earlier ones have an outcome.
    private Task _lastBatch = Task.CompletedTask;
    private Task _lastOrderedBatch = Task.CompletedTask;
    private ulong _lastUpload;

    internal PageRun(PageLog log, ulong number, CancellationToken runCancellation) =>
        (_log, Number, _runCancellation) = (log, number, runCancellation);

    /// <summary>The run number. Later runs have higher numbers.</summary>
    internal ulong Number { get; }

    /// <summary>
    /// Called from any thread when a command is rejected for a lack of disk space. Returns true if it has freed the
    /// space, and the command is then sent again (<see cref="SpaceRequests"/>).
    /// </summary>
    internal Func<SpaceShortage, ValueTask<bool>>? FreeSpace
    {
        get => _log.FreeSpace;
        set => _log.FreeSpace = value;
    }

    /// <summary>Begins a transaction. Transactions on one database must not overlap.</summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="number">
    /// The transaction number. Must exceed those of this run's earlier transactions on the database.
    /// </param>
    /// <param name="pageSize">The page size, in bytes.</param>
    /// <param name="size">The database size in pages after the transaction.</param>
    internal PageCommit Begin(string database, ulong number, int pageSize, uint size) =>
        new(
            _log,
            new PageCommand(PageCommandKind.Part, Number, database, number, 0, pageSize, size, default),
            _runCancellation
        );

    /// <summary>Creates an empty batch that fits in one log entry.</summary>
    internal TreeBatch NewBatch() => new(_log.Writer.CommandBytesMax);

    /// <summary>Returns an upload number that this run has not used. Thread-safe.</summary>
    internal ulong NextUpload() => Interlocked.Increment(ref _lastUpload);

    /// <summary>Sends a batch, and waits until this node has applied it. Thread-safe.</summary>
    /// <remarks>
    /// Consecutive batches that only stage blocks are in flight together, and may be applied in any order. Any other
    /// batch waits for the outcomes of all earlier ones, and later ones wait for its outcome.
    /// </remarks>
    /// <param name="batch">The batch, which is encoded before this method returns.</param>
    /// <param name="commit">A transaction that may be sent together with the batch.</param>
    internal async ValueTask<BatchOutcome> SendAsync(TreeBatch batch, WaitingCommit? commit = null)
    {
        (ReadOnlyMemory<byte> command, int count) = (batch.Encode(Number), batch.Count);
        var done = new TaskCompletionSource();
        Task previous;
        Task turn;
        lock (_gate)
        {
            (previous, turn) = (_lastBatch, batch.HasOnlyWrites ? _lastOrderedBatch : _lastBatch);
            (_lastBatch, _lastOrderedBatch) = (done.Task, batch.HasOnlyWrites ? _lastOrderedBatch : done.Task);
        }

        try
        {
            await turn;
            BatchOutcome outcome = await _log.SendBatchAsync(command, commit, _runCancellation);
            return outcome.Outcome == PageOutcome.Done ? outcome with { Position = count } : outcome;
        }
        finally
        {
            await previous;
            done.SetResult();
        }
    }

    /// <summary>Sends a batch without waiting for earlier ones, as <see cref="FreeSpace"/> must. Thread-safe.</summary>
    /// <returns>Whether the batch was applied.</returns>
    internal async ValueTask<bool> TrySendUnorderedAsync(TreeBatch batch) =>
        await _log.SendWithoutFreeingAsync(batch.Encode(Number), commit: null, _runCancellation)
            is { Outcome: PageOutcome.Done };

    /// <summary>
    /// Records in the log that all of the application's processes have exited, so that the next run may start
    /// immediately. Works after this node has lost leadership, because the command is forwarded.
    /// </summary>
    /// <param name="cancellation">
    /// Cancels the operation, which is otherwise retried for as long as this node runs.
    /// </param>
    /// <returns>
    /// <see cref="PageOutcome.Done"/> if the command is in the log, or <see cref="PageOutcome.RunIsOver"/> if another
    /// run has begun, the operation was canceled, or a failure such as this node stopping prevented a retry.
    /// </returns>
    internal ValueTask<PageOutcome> EndAsync(CancellationToken cancellation = default) =>
        _log.EndRunAsync(Number, cancellation);
}
