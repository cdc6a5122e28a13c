using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Graft.Client;

namespace Graft.Data;

/// <summary>One or more SQL statements to execute on a cluster.</summary>
/// <remarks>
/// Outside a transaction, the statements take effect at most once, regardless of network failures. They are atomic,
/// unless they are divided by <c>BEGIN</c>, <c>COMMIT</c> or <c>ROLLBACK</c> statements.
/// </remarks>
public sealed class GraftCommand : DbCommand
{
    private GraftParameterCollection? _parameters;
    private int? _timeout;
    private readonly CommandRunner _runner = new();
    private (string Text, IReadOnlyList<StatementText> Statements)? _split;

    /// <summary>Creates a command without SQL text.</summary>
    public GraftCommand() { }

    /// <summary>Creates a command with the given SQL text.</summary>
    /// <param name="commandText">The SQL text.</param>
    /// <param name="connection">The connection.</param>
    /// <param name="transaction">The connection's active transaction, if any.</param>
    public GraftCommand(
        string? commandText,
        GraftConnection? connection = null,
        GraftTransaction? transaction = null
    ) => (CommandText, Connection, Transaction) = (commandText, connection, transaction);

    /// <summary>Gets or sets the SQL text.</summary>
    [AllowNull]
    public override string CommandText
    {
        get;
        set
        {
            ThrowIfReading();
            field = value ?? "";
        }
    } = "";

    /// <summary>
    /// Gets or sets the timeout in seconds, or 0 for no limit. If a write times out, up to 10 more seconds are spent
    /// determining the outcome. If a node does not respond to a read, another node is given the same time. A timeout
    /// of more than 30 seconds also extends the cluster's write time limit for this command, up to one hour.
    /// </summary>
    public override int CommandTimeout
    {
        get => _timeout ?? Connection?.DefaultTimeout ?? 30;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            _timeout = value;
        }
    }

    /// <summary>Gets or sets the command type, which is always <see cref="CommandType.Text"/>.</summary>
    /// <exception cref="ArgumentException">The value is another command type.</exception>
    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text)
            {
                throw new ArgumentException($"The CommandType '{value}' is not supported.", nameof(value));
            }
        }
    }

    /// <summary>Gets or sets the connection.</summary>
    public new GraftConnection? Connection
    {
        get;
        set
        {
            ThrowIfReading();
            field = value;
        }
    }

    /// <summary>
    /// Gets or sets the transaction. Must be the connection's active transaction, or null if there is none.
    /// </summary>
    public new GraftTransaction? Transaction { get; set; }

    /// <summary>Gets the command's parameters.</summary>
    public new GraftParameterCollection Parameters => _parameters ??= new GraftParameterCollection();

    /// <summary>
    /// Gets or sets the number of rows that each statement must change, in order. Null allows any number. On a mismatch
    /// the whole command has no effect, and <see cref="GraftSqlException.RowCountMismatch"/> identifies the statement.
    /// </summary>
    /// <remarks>
    /// Statements past the end of the list may change any number of rows. Setting a list, even an empty one, makes the
    /// command atomic within a transaction too.
    /// </remarks>
    public IReadOnlyList<int?>? ExpectedRowCounts { get; set; }

    /// <inheritdoc/>
    public override bool DesignTimeVisible { get; set; }

    /// <inheritdoc/>
    public override UpdateRowSource UpdatedRowSource { get; set; }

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

    /// <inheritdoc/>
    protected override DbParameterCollection DbParameterCollection => Parameters;

    /// <summary>
    /// Cancels the command from another thread. The pending operation throws an
    /// <see cref="OperationCanceledException"/>, unless a write has already taken effect or its outcome is unknown.
    /// </summary>
    public override void Cancel() => _runner.Cancel();

    /// <summary>Does nothing, because the nodes cache compiled statements.</summary>
    /// <exception cref="InvalidOperationException">The connection isn't open.</exception>
    public override void Prepare() => CommandRunner.Open(Connection, nameof(Prepare));

    /// <summary>Creates a parameter without adding it to <see cref="Parameters"/>.</summary>
    public new GraftParameter CreateParameter() => new();

    /// <summary>Executes the command and returns a reader.</summary>
    /// <param name="behavior">
    /// The behavior flags. <c>CloseConnection</c> is supported. <c>KeyInfo</c> and <c>SchemaOnly</c> affect only the
    /// result's metadata, and the other flags are ignored.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">The command failed.</exception>
    public new GraftDataReader ExecuteReader(CommandBehavior behavior = CommandBehavior.Default) =>
        SyncOverAsync.Wait(() => _runner.ReadAsync(Work(nameof(ExecuteReader)), behavior, CancellationToken.None));

    /// <summary>Executes the command and returns a reader.</summary>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">The command failed.</exception>
    public new GraftDataReader ExecuteReader() => ExecuteReader(CommandBehavior.Default);

    /// <summary>Executes the command and returns a reader.</summary>
    /// <param name="cancellationToken">
    /// Cancels the operation. Outside a transaction, a write that has already been sent is still awaited. Within one,
    /// canceling a running statement rolls back the transaction.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">The command failed.</exception>
    public new Task<GraftDataReader> ExecuteReaderAsync(CancellationToken cancellationToken = default) =>
        ExecuteReaderAsync(CommandBehavior.Default, cancellationToken);

    /// <summary>Executes the command and returns a reader.</summary>
    /// <param name="behavior">
    /// The behavior flags. <c>CloseConnection</c> is supported. <c>KeyInfo</c> and <c>SchemaOnly</c> affect only the
    /// result's metadata, and the other flags are ignored.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the operation. Outside a transaction, a write that has already been sent is still awaited. Within one,
    /// canceling a running statement rolls back the transaction.
    /// </param>
    /// <returns>A reader for the results.</returns>
    /// <exception cref="GraftSqlException">The command failed.</exception>
    public new Task<GraftDataReader> ExecuteReaderAsync(
        CommandBehavior behavior,
        CancellationToken cancellationToken = default
    ) => _runner.ReadAsync(Work(nameof(ExecuteReader)), behavior, cancellationToken);

    /// <inheritdoc/>
    public override int ExecuteNonQuery() =>
        SyncOverAsync.Wait(() => _runner.RunAsync(Work(nameof(ExecuteNonQuery)), CancellationToken.None));

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        _runner.RunAsync(Work(nameof(ExecuteNonQuery)), cancellationToken);

    /// <inheritdoc/>
    public override object? ExecuteScalar() =>
        SyncOverAsync.Wait(() => _runner.ReadScalarAsync(Work(nameof(ExecuteScalar)), CancellationToken.None));

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        _runner.ReadScalarAsync(Work(nameof(ExecuteScalar)), cancellationToken);

    /// <inheritdoc/>
    protected override DbParameter CreateDbParameter() => CreateParameter();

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

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _runner.CloseReader();
        }

        base.Dispose(disposing);
    }

    private CommandWork Work(string operation) =>
        new(Connection, Transaction, CommandTimeout, Bind, operation) { IsAtomic = ExpectedRowCounts is not null };

    private BoundStatement[] Bind()
    {
        if (_split is not var (text, statements) || !ReferenceEquals(text, CommandText))
        {
            statements = StatementText.Split(CommandText);
            _split = (CommandText, statements);
        }

        return BoundStatement.BindAll(statements, _parameters, ExpectedRowCounts);
    }

    private void ThrowIfReading([CallerMemberName] string property = "")
    {
        if (_runner.IsReading)
        {
            throw new InvalidOperationException(
                $"An open reader is associated with this command. Close it before changing the {property} property."
            );
        }
    }
}
