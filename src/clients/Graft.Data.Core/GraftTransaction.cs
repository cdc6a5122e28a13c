using System.Data;
using System.Data.Common;
using Graft.Client;

namespace Graft.Data;

/// <summary>
/// A transaction. It sees a snapshot of the database, plus its own changes. By default, it holds the cluster's write
/// lock from its start.
/// </summary>
/// <remarks>
/// Without the lock, <see cref="Commit"/> fails with <c>SqliteExtendedErrorCode</c> 517 if other writes have changed
/// the results that the transaction received. In that case nothing is applied; retry the transaction from the start.
/// </remarks>
public sealed class GraftTransaction : DbTransaction
{
    private GraftConnection? _connection;

    internal GraftTransaction(GraftConnection connection) => _connection = connection;

    /// <summary>Gets the connection, or null once the transaction has ended.</summary>
    public new GraftConnection? Connection => _connection;

    /// <summary>Gets the isolation level, which is always <see cref="IsolationLevel.Serializable"/>.</summary>
    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    /// <inheritdoc/>
    public override bool SupportsSavepoints => true;

    /// <inheritdoc/>
    protected override DbConnection? DbConnection => _connection;

    /// <summary>Commits the transaction.</summary>
    /// <exception cref="GraftSqlException">
    /// The transaction was not committed, or the outcome is unknown (<see cref="GraftSqlException.IsOutcomeUnknown"/>).
    /// </exception>
    public override void Commit() => SyncOverAsync.Wait(() => EndAsync(isCommit: true));

    /// <summary>Commits the transaction.</summary>
    /// <param name="cancellationToken">
    /// Observed only before the commit is sent. After that, the outcome is always awaited.
    /// </param>
    /// <exception cref="GraftSqlException">
    /// The transaction was not committed, or the outcome is unknown (<see cref="GraftSqlException.IsOutcomeUnknown"/>).
    /// </exception>
    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested ? Task.FromCanceled(cancellationToken) : EndAsync(isCommit: true);

    /// <summary>Rolls back the transaction.</summary>
    /// <exception cref="GraftSqlException">
    /// An earlier commit with an unknown outcome has taken effect, or may still do so.
    /// </exception>
    public override void Rollback() => SyncOverAsync.Wait(() => EndAsync(isCommit: false));

    /// <summary>Rolls the transaction back.</summary>
    /// <param name="cancellationToken">Has no effect.</param>
    /// <inheritdoc cref="Rollback()" path="/exception"/>
    public override Task RollbackAsync(CancellationToken cancellationToken = default) => EndAsync(isCommit: false);

    /// <inheritdoc/>
    public override void Save(string savepointName) => Run("SAVEPOINT", savepointName);

    /// <inheritdoc/>
    public override Task SaveAsync(string savepointName, CancellationToken cancellationToken = default) =>
        RunAsync("SAVEPOINT", savepointName, cancellationToken);

    /// <inheritdoc/>
    public override void Rollback(string savepointName) => Run("ROLLBACK TO", savepointName);

    /// <inheritdoc/>
    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default) =>
        RunAsync("ROLLBACK TO", savepointName, cancellationToken);

    /// <inheritdoc/>
    public override void Release(string savepointName) => Run("RELEASE", savepointName);

    /// <inheritdoc/>
    public override Task ReleaseAsync(string savepointName, CancellationToken cancellationToken = default) =>
        RunAsync("RELEASE", savepointName, cancellationToken);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        await (_connection?.AbandonTransactionAsync(this) ?? Task.CompletedTask);

        await base.DisposeAsync();
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing && _connection is { } connection)
        {
            SyncOverAsync.Wait(() => connection.AbandonTransactionAsync(this));
        }

        base.Dispose(disposing);
    }

    /// <summary>Marks the transaction as ended.</summary>
    internal void Complete() => _connection = null;

    /// <summary>Creates the exception for using a transaction that has ended.</summary>
    internal static InvalidOperationException Completed() =>
        new("This GraftTransaction has completed; it is no longer usable.");

    private GraftConnection Open() => _connection ?? throw Completed();

    private Task EndAsync(bool isCommit) =>
        _connection?.EndTransactionAsync(this, isCommit) ?? Task.FromException(Completed());

    private void Run(string verb, string savepoint)
    {
        using GraftCommand command = Command(verb, savepoint);
        command.ExecuteNonQuery();
    }

    private async Task RunAsync(string verb, string savepoint, CancellationToken cancellation)
    {
        CallerContext.Leave();
        await using GraftCommand command = Command(verb, savepoint);
        await command.ExecuteNonQueryAsync(cancellation);
    }

    private GraftCommand Command(string verb, string savepoint)
    {
        ArgumentNullException.ThrowIfNull(savepoint);
        string name = savepoint.Replace("\"", "\"\"", StringComparison.Ordinal);
        return new GraftCommand($"{verb} \"{name}\"", Open(), this);
    }
}
