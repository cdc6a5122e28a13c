using System.Data;
using System.Data.Common;
using Graft.Client;

namespace Graft.Data;

/// <summary>A batch of commands that are normally sent to the cluster in one request.</summary>
/// <remarks>
/// Outside a transaction, the batch is atomic, unless it is divided by <c>BEGIN</c>, <c>COMMIT</c> or <c>ROLLBACK</c>
/// statements.
/// </remarks>
public sealed class GraftBatch : DbBatch
{
    private readonly CommandRunner _runner = new();
    private int? _timeout;

    /// <summary>Creates an empty batch.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="transaction">The connection's active transaction, if any.</param>
    public GraftBatch(GraftConnection? connection = null, GraftTransaction? transaction = null) =>
        (Connection, Transaction) = (connection, transaction);

    /// <summary>Gets the commands in the batch.</summary>
    public new GraftBatchCommandCollection BatchCommands { get; } = new();

    /// <summary>Gets or sets the connection.</summary>
    public new GraftConnection? Connection { get; set; }

    /// <summary>
    /// Gets or sets the transaction. Must be the connection's active transaction, or null if there is none.
    /// </summary>
    public new GraftTransaction? Transaction { get; set; }

    /// <inheritdoc cref="GraftCommand.CommandTimeout"/>
    public override int Timeout
    {
        get => _timeout ?? Connection?.DefaultTimeout ?? 30;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            _timeout = value;
        }
    }

    /// <summary>The data source that provides a connection for each execution, unless one is set.</summary>
    internal GraftDataSource? Source { private get; init; }

    /// <inheritdoc/>
    protected override DbBatchCommandCollection DbBatchCommands => BatchCommands;

    /// <inheritdoc/>
    protected override DbConnection? DbConnection
    {
        get => Connection;
        set => Connection = (GraftConnection?)value;
    }

    /// <inheritdoc/>
    protected override DbTransaction? DbTransaction
    {
        get => Transaction;
        set => Transaction = (GraftTransaction?)value;
    }

    /// <inheritdoc cref="GraftCommand.Cancel"/>
    public override void Cancel() => _runner.Cancel();

    /// <inheritdoc cref="GraftCommand.Prepare"/>
    public override void Prepare() => CommandRunner.Open(Connection, nameof(Prepare));

    /// <inheritdoc cref="GraftCommand.Prepare"/>
    /// <param name="cancellationToken">Has no effect.</param>
    public override Task PrepareAsync(CancellationToken cancellationToken = default)
    {
        Prepare();
        return Task.CompletedTask;
    }

    /// <summary>Executes the batch and returns a reader.</summary>
    /// <param name="behavior">
    /// The behavior flags. <c>CloseConnection</c> is supported. <c>KeyInfo</c> and <c>SchemaOnly</c> affect only the
    /// result's metadata, and the other flags are ignored.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">
    /// A command failed. <see cref="DbException.BatchCommand"/> identifies the command.
    /// </exception>
    public new GraftDataReader ExecuteReader(CommandBehavior behavior = CommandBehavior.Default) =>
        SyncOverAsync.Wait(() => ReadAsync(behavior, CancellationToken.None));

    /// <summary>Executes the batch and returns a reader.</summary>
    /// <param name="cancellationToken">
    /// Cancels the operation. Outside a transaction, a write that has already been sent is still awaited. Within one,
    /// canceling a running statement rolls back the transaction.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">
    /// A command failed. <see cref="DbException.BatchCommand"/> identifies the command.
    /// </exception>
    public new Task<GraftDataReader> ExecuteReaderAsync(CancellationToken cancellationToken = default) =>
        ExecuteReaderAsync(CommandBehavior.Default, cancellationToken);

    /// <summary>Executes the batch and returns a reader.</summary>
    /// <param name="behavior">
    /// The behavior flags. <c>CloseConnection</c> is supported. <c>KeyInfo</c> and <c>SchemaOnly</c> affect only the
    /// result's metadata, and the other flags are ignored.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the operation. Outside a transaction, a write that has already been sent is still awaited. Within one,
    /// canceling a running statement rolls back the transaction.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">
    /// A command failed. <see cref="DbException.BatchCommand"/> identifies the command.
    /// </exception>
    public new Task<GraftDataReader> ExecuteReaderAsync(
        CommandBehavior behavior,
        CancellationToken cancellationToken = default
    ) => ReadAsync(behavior, cancellationToken);

    /// <inheritdoc/>
    public override int ExecuteNonQuery() =>
        SyncOverAsync.Wait(() => RunAsync(_runner.RunAsync, nameof(ExecuteNonQuery), CancellationToken.None));

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken = default) =>
        RunAsync(_runner.RunAsync, nameof(ExecuteNonQuery), cancellationToken);

    /// <inheritdoc/>
    public override object? ExecuteScalar() =>
        SyncOverAsync.Wait(() => RunAsync(_runner.ReadScalarAsync, nameof(ExecuteScalar), CancellationToken.None));

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken = default) =>
        RunAsync(_runner.ReadScalarAsync, nameof(ExecuteScalar), cancellationToken);

    /// <inheritdoc/>
    public override void Dispose()
    {
        _runner.CloseReader();
        base.Dispose();
    }

    /// <inheritdoc/>
    protected override DbBatchCommand CreateDbBatchCommand() => new GraftBatchCommand();

    /// <inheritdoc/>
    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => ExecuteReader(behavior);

    /// <inheritdoc/>
    protected override async Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior,
        CancellationToken cancellationToken
    )
    {
        CallerContext.Leave();
        return await ExecuteReaderAsync(behavior, cancellationToken);
    }

    private BoundStatement[] Bind() =>
        [.. Enumerable.Range(0, BatchCommands.Count).SelectMany(at => BatchCommands[at].Bind(at))];

    private Task<GraftDataReader> ReadAsync(CommandBehavior behavior, CancellationToken cancellation)
    {
        behavior |= Connection is null ? CommandBehavior.CloseConnection : CommandBehavior.Default;
        return RunAsync((work, token) => _runner.ReadAsync(work, behavior, token), nameof(ExecuteReader), cancellation);
    }

    private async Task<T> RunAsync<T>(
        Func<CommandWork, CancellationToken, Task<T>> run,
        string operation,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        GraftConnection? own =
            Connection is null && Source is not null ? await Source.OpenConnectionAsync(cancellation) : null;
        try
        {
            T result = await run(
                new CommandWork(Connection ?? own, Transaction, Timeout, Bind, operation),
                cancellation
            );

            // A reader closes the connection itself.
            own = result is GraftDataReader ? null : own;
            return result;
        }
        catch (GraftSqlException failed) when (failed.StatementIndex is not null)
        {
            failed.FailedCommand = BatchCommands[failed.CommandIndex];
            throw;
        }
        finally
        {
            await (own?.CloseAsync() ?? Task.CompletedTask);
        }
    }
}
