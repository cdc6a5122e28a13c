using System.Data;
using System.Data.Common;
using Graft.Client;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary><content>Transaction support.</content></summary>
public sealed partial class GraftConnection
{
    /// <summary>Begins a transaction, and waits up to <see cref="DefaultTimeout"/> for the write lock.</summary>
    /// <param name="isolationLevel">
    /// The minimum isolation level. Transactions are always serializable, and normally take the write lock.
    /// <c>Snapshot</c> never takes it, and <c>ReadUncommitted</c> takes it at the first write.
    /// </param>
    /// <exception cref="InvalidOperationException">The connection isn't open or already has a transaction.</exception>
    public new GraftTransaction BeginTransaction(IsolationLevel isolationLevel = IsolationLevel.Unspecified) =>
        SyncOverAsync.Wait(() => Turns.RunAsync(() => BeginAsync(isolationLevel, CancellationToken.None)));

    /// <inheritdoc cref="BeginTransaction(IsolationLevel)"/>
    public new GraftTransaction BeginTransaction() => BeginTransaction(IsolationLevel.Unspecified);

    /// <summary>Begins a transaction.</summary>
    /// <param name="deferred">Whether the transaction takes the write lock only at its first write.</param>
    /// <exception cref="InvalidOperationException">The connection isn't open or already has a transaction.</exception>
    public GraftTransaction BeginTransaction(bool deferred) =>
        BeginTransaction(deferred ? IsolationLevel.ReadUncommitted : IsolationLevel.Unspecified);

    /// <inheritdoc cref="BeginTransaction(IsolationLevel)"/>
    public new ValueTask<GraftTransaction> BeginTransactionAsync(CancellationToken cancellationToken = default) =>
        BeginTransactionAsync(IsolationLevel.Unspecified, cancellationToken);

    /// <summary>Begins a transaction, and waits up to <see cref="DefaultTimeout"/> for the write lock.</summary>
    /// <param name="isolationLevel">
    /// The minimum isolation level. Transactions are always serializable, and normally take the write lock.
    /// <c>Snapshot</c> never takes it, and <c>ReadUncommitted</c> takes it at the first write.
    /// </param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="InvalidOperationException">The connection isn't open or already has a transaction.</exception>
    public new ValueTask<GraftTransaction> BeginTransactionAsync(
        IsolationLevel isolationLevel,
        CancellationToken cancellationToken = default
    ) =>
        cancellationToken.IsCancellationRequested
            ? ValueTask.FromCanceled<GraftTransaction>(cancellationToken)
            : new ValueTask<GraftTransaction>(
                Turns.RunAsync(() => BeginAsync(isolationLevel, cancellationToken), cancellationToken)
            );

    /// <summary>
    /// Runs a function in a transaction and then commits. After a transient failure, such as a conflict or a missing
    /// leader, the transaction is retried until <see cref="DefaultTimeout"/> elapses. The function should therefore
    /// have no side effects outside the transaction.
    /// </summary>
    /// <typeparam name="T">The function's result type.</typeparam>
    /// <param name="work">The function. While it runs, the connection's commands belong to the transaction.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The function's result from the attempt that committed.</returns>
    /// <exception cref="InvalidOperationException">The connection isn't open or already has a transaction.</exception>
    /// <exception cref="GraftSqlException">
    /// The transaction was not committed, or the outcome is unknown (<see cref="GraftSqlException.IsOutcomeUnknown"/>).
    /// </exception>
    public Task<T> InTransactionAsync<T>(
        Func<GraftTransaction, Task<T>> work,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(work);
        return RunWithRetryAsync(work, cancellationToken);
    }

    /// <summary>
    /// Runs a function in a transaction and then commits. After a transient failure the transaction is retried, so the
    /// function should have no side effects outside the transaction.
    /// </summary>
    /// <param name="work">The function. While it runs, the connection's commands belong to the transaction.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <inheritdoc cref="InTransactionAsync{T}" path="/exception"/>
    public Task InTransactionAsync(Func<GraftTransaction, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return RunWithRetryAsync(
            async transaction =>
            {
                await work(transaction);
                return true;
            },
            cancellationToken
        );
    }

    /// <summary>Makes the connection's commands part of a transaction, which commits in a single phase.</summary>
    /// <param name="transaction">The transaction, or null to detach from one that has ended.</param>
    /// <exception cref="InvalidOperationException">The connection isn't open or has another transaction.</exception>
    /// <exception cref="NotSupportedException">The transaction would become distributed.</exception>
    public override void EnlistTransaction(System.Transactions.Transaction? transaction) =>
        SyncOverAsync.Wait(() =>
            Turns.RunAsync(() =>
            {
                _enlistment.Enlist(transaction, OpenSession(), Session.TimeoutOf(DefaultTimeout));
                return Task.CompletedTask;
            })
        );

    /// <inheritdoc/>
    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        BeginTransaction(isolationLevel);

    /// <inheritdoc/>
    protected override async ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel,
        CancellationToken cancellationToken
    )
    {
        CallerContext.Leave();
        return await BeginTransactionAsync(isolationLevel, cancellationToken);
    }

    /// <exception cref="InvalidOperationException">
    /// The command's transaction is not the connection's, or was ended by a SQL statement.
    /// </exception>
    internal void ThrowIfNotOfTransaction(GraftTransaction? transaction, IReadOnlyList<BoundStatement> statements)
    {
        if (transaction != _transaction)
        {
            throw new InvalidOperationException(
                transaction is null
                    ? "Execute requires the command to have a transaction object when the connection assigned to the "
                        + "command is in a pending local transaction.  The Transaction property of the command has not "
                        + "been initialized."
                    : "The transaction object is not associated with the same connection object as this command."
            );
        }

        // A SQL statement has ended the transaction, so these statements would be committed immediately.
        if (
            transaction is not null
            && _session is { IsInTransaction: false }
            && statements is not [{ Text.Info.Kind: StatementKind.Begin }, ..]
        )
        {
            throw GraftTransaction.Completed();
        }
    }

    /// <summary>Commits or rolls back the transaction.</summary>
    /// <exception cref="GraftSqlException">The transaction was not committed, or the outcome is unknown.</exception>
    internal Task EndTransactionAsync(GraftTransaction transaction, bool isCommit) =>
        Turns.RunAsync(async () =>
        {
            if (transaction.Connection is null)
            {
                // An earlier queued call has ended the transaction.
                throw GraftTransaction.Completed();
            }

            Session session = OpenSession();
            try
            {
                await (
                    isCommit ? Telemetry.CommitAsync(session, Session.TimeoutOf(DefaultTimeout))
                    : session.IsInTransaction ? session.RollbackAsync()
                    : Task.CompletedTask
                );
            }
            catch (Exception failed) when (FailureMap.CanMap(failed) || failed is GraftSqlException)
            {
                RecordFailure();
                if (!isCommit && !session.IsInTransaction)
                {
                    Complete(transaction);
                }

                throw failed as GraftSqlException ?? FailureMap.Of(failed);
            }

            Complete(transaction);
        });

    /// <summary>Ends a transaction that is being disposed, if it is still active.</summary>
    internal Task AbandonTransactionAsync(GraftTransaction transaction) =>
        Turns.RunAsync(async () =>
        {
            if (transaction.Connection is not null && _session is { } session)
            {
                await session.AbandonAsync();
                Complete(transaction);
            }
        });

    private async ValueTask<Session> StartSessionAsync(Cluster cluster, System.Transactions.Transaction? ambient)
    {
        try
        {
            Session session = _enlistment.CreateSession(cluster, _memory, ambient);
            _enlistment.Enlist(ambient, session, Session.TimeoutOf(DefaultTimeout));
            _memory = session.Memory;
            return session;
        }
        catch
        {
            await cluster.LeaveAsync();
            throw;
        }
    }

    private void Complete(GraftTransaction transaction)
    {
        transaction.Complete();
        _transaction = null;
    }

    private async Task<GraftTransaction> BeginAsync(IsolationLevel level, CancellationToken cancellation)
    {
        Session session = OpenSession(nameof(BeginTransaction));
        if (_transaction is not null)
        {
            throw new InvalidOperationException("GraftConnection does not support nested transactions.");
        }

        if (IsEnlisted)
        {
            throw new InvalidOperationException(
                "The connection can't begin a transaction while it is enlisted in one. Use the TransactionScope alone, "
                    + "or add Enlist=False to the connection string."
            );
        }

        if (level == IsolationLevel.Chaos)
        {
            throw new ArgumentException($"The IsolationLevel '{level}' is not supported.", nameof(level));
        }

        TransactionMode mode = level switch
        {
            IsolationLevel.Snapshot => TransactionMode.Concurrent,
            IsolationLevel.ReadUncommitted => TransactionMode.Deferred,
            _ => TransactionMode.Immediate,
        };
        try
        {
            await session.BeginAsync(mode, Session.TimeoutOf(DefaultTimeout), cancellation);
        }
        catch (GraftSqlException)
        {
            RecordFailure();
            throw;
        }

        return _transaction = new GraftTransaction(this);
    }

    private async Task<T> RunWithRetryAsync<T>(Func<GraftTransaction, Task<T>> work, CancellationToken cancellation)
    {
        CallerContext.Leave();
        OpenSession(nameof(InTransactionAsync));
        TimeProvider time = _cluster!.Time;
        long began = time.GetTimestamp();
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await using GraftTransaction transaction = await BeginTransactionAsync(cancellation);
                T result = await work(transaction);
                await transaction.CommitAsync(cancellation);
                return result;
            }
            catch (GraftSqlException failed)
                when (failed.IsTransient && time.GetElapsedTime(began) < Session.TimeoutOf(DefaultTimeout))
            {
                await Task.Delay(RetryBackoff.PauseAfter(failed, attempt, _cluster.Jitter), time, cancellation);
            }
        }
    }
}
