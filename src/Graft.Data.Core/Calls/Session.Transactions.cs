using Graft.Sqlite;

namespace Graft.Data;

/// <content>Begins, commits and rolls back transactions.</content>
internal sealed partial class Session
{
    /// <summary>Begins a transaction. Nothing is sent until its first statement.</summary>
    /// <exception cref="GraftSqlException">A transaction is already active.</exception>
    internal void Begin()
    {
        if (IsInTransaction)
        {
            throw FailureMap.Of(new SqlFailure(0, Error, "cannot start a transaction within a transaction"));
        }

        (IsInTransaction, _hasChanged, _hasInserted, _isStateStale) = (true, false, false, false);
        (_transaction, _failure, _totalBefore) = (null, null, memory.TotalChanges);
    }

    /// <summary>Commits the transaction. Cannot be canceled, because the outcome would then be unknown.</summary>
    /// <remarks>
    /// Calling this method again after a failure reports the same failure. An unknown outcome is resolved first, so
    /// that a second failure is not mistaken for proof that nothing was committed.
    /// </remarks>
    /// <exception cref="GraftException">The transaction was not committed, or the outcome is unknown.</exception>
    internal async Task CommitAsync(TimeSpan timeout)
    {
        if (!IsInTransaction)
        {
            throw FailureMap.Of(new SqlFailure(0, Error, "cannot commit - no transaction is active"));
        }

        if (_failure is not null)
        {
            if (!await HasCommittedAsync())
            {
                throw FailureMap.Of(_failure!);
            }
        }
        else if (_transaction is { } transaction)
        {
            _timeout = timeout;
            await CatchUpAsync(transaction);
            try
            {
                await transaction.CommitAsync(default, CancellationToken.None);
            }
            catch (GraftException failed) when (!transaction.IsOpen)
            {
                _failure = failed;
                throw;
            }
        }

        _transaction = null;
        IsInTransaction = false;
    }

    /// <summary>Rolls back the transaction, even if the node has already lost it.</summary>
    /// <exception cref="GraftException">
    /// An earlier commit that reported a failure was in fact applied, or has an unknown outcome.
    /// </exception>
    internal async Task RollbackAsync()
    {
        if (!IsInTransaction)
        {
            throw FailureMap.Of(new SqlFailure(0, Error, "cannot rollback - no transaction is active"));
        }

        bool isCommitted = _failure is not null && await HasCommittedAsync();
        await AbandonAsync();
        if (isCommitted)
        {
            throw FailureMap.Of(new SqlFailure(0, Error, "cannot rollback - the transaction has been committed"));
        }
    }

    /// <summary>Ends the transaction, if any, without reporting its outcome.</summary>
    internal async Task AbandonAsync()
    {
        IsInTransaction = false;
        if (_transaction is { } transaction)
        {
            _transaction = null;
            try
            {
                await CatchUpAsync(transaction);
            }
            catch (GraftException)
            {
                memory.Forget();
            }

            await EndAsync(transaction);
        }
    }
}
