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
    /// The behavior flags. Only <see cref="CommandBehavior.CloseConnection"/> has an effect.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">
    /// A command failed. <see cref="DbException.BatchCommand"/> identifies the command.
    /// </exception>
    public new GraftDataReader ExecuteReader(CommandBehavior behavior = CommandBehavior.Default) =>
        SyncOverAsync.Wait(() =>
            WithFailedCommandAsync(_runner.ReadAsync(Work(nameof(ExecuteReader)), behavior, CancellationToken.None))
        );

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
    /// The behavior flags. Only <see cref="CommandBehavior.CloseConnection"/> has an effect.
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
    ) => WithFailedCommandAsync(_runner.ReadAsync(Work(nameof(ExecuteReader)), behavior, cancellationToken));

    /// <inheritdoc/>
    public override int ExecuteNonQuery() =>
        SyncOverAsync.Wait(() =>
            WithFailedCommandAsync(_runner.RunAsync(Work(nameof(ExecuteNonQuery)), CancellationToken.None))
        );

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken = default) =>
        WithFailedCommandAsync(_runner.RunAsync(Work(nameof(ExecuteNonQuery)), cancellationToken));

    /// <inheritdoc/>
    public override object? ExecuteScalar() =>
        SyncOverAsync.Wait(() =>
            WithFailedCommandAsync(_runner.ReadScalarAsync(Work(nameof(ExecuteScalar)), CancellationToken.None))
        );

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken = default) =>
        WithFailedCommandAsync(_runner.ReadScalarAsync(Work(nameof(ExecuteScalar)), cancellationToken));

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

    private CommandWork Work(string operation) => new(Connection, Transaction, Timeout, Bind, operation);

    private BoundStatement[] Bind() =>
        [.. Enumerable.Range(0, BatchCommands.Count).SelectMany(at => BatchCommands[at].Bind(at))];

    private Task<T> WithFailedCommandAsync<T>(Task<T> running) =>
        SyncOverAsync.RunAsync(async () =>
        {
            try
            {
                return await running;
            }
            catch (GraftSqlException failed) when (failed.StatementIndex is not null)
            {
                failed.FailedCommand = BatchCommands[failed.CommandIndex];
                throw;
            }
        });
}
