namespace Graft.DatabasePages;

/// <summary>
/// One incarnation of the application. Only this incarnation may write to the databases until another run begins.
/// </summary>
internal sealed class PageRun
{
    private readonly PageLog _log;
    private readonly CancellationToken _runCancellation;

    internal PageRun(PageLog log, ulong number, CancellationToken runCancellation) =>
        (_log, Number, _runCancellation) = (log, number, runCancellation);

    /// <summary>The run number. Later runs have higher numbers.</summary>
    internal ulong Number { get; }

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
