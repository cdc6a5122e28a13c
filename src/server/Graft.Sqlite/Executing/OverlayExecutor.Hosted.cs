namespace Graft.Sqlite;

/// <content>
/// Keeps the transaction of the write lock's holder open on the executor's connection, until its commit keeps the
/// changes or any other work rolls them back (docs/internals/write-lock.md).
/// </content>
internal sealed partial class OverlayExecutor
{
    private volatile HostedTransaction? _hosted;

    /// <summary>Runs a step of a transaction on the caller's thread, which must have a large stack.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="earlier">The calls to replay, if this is the transaction's first step here.</param>
    /// <param name="step">The step. Its result may depend on uncommitted executions.</param>
    /// <returns>Null if the transaction is no longer open here, and must continue on a fork.</returns>
    internal T? TryRun<T>(
        HostedTransaction transaction,
        IReadOnlyList<TransactionCall> earlier,
        Func<TransactionRun, T> step
    )
        where T : class
    {
        T? result = null;
        bool isDone = TryUse(transaction, () =>
        {
            if (transaction.Run is null)
            {
                RollBackHosted();
            }

            result = RunStep(transaction, earlier, step);
            if (Gate.EndInterrupts())
            {
                result = null;
                Discard();
            }
            else if (result is null)
            {
                RollBackHosted();
            }
        });
        return isDone ? result : null;
    }

    /// <summary>Returns whether a transaction is open here. Thread-safe.</summary>
    internal bool Hosts(HostedTransaction transaction) => _hosted == transaction;

    /// <summary>Rolls back a transaction that has run here, unless other work already does so.</summary>
    internal void RollBack(HostedTransaction transaction) => TryUse(transaction, RollBackHosted);

    private bool TryUse(HostedTransaction transaction, Action work)
    {
        if (!Gate.TryEnterCall(transaction))
        {
            return false;
        }

        RecordUse();

        // The executor's scratch files outlive the transaction, and so aren't charged to its share.
        (TemporaryShare? share, TemporaryBudget.Current) = (TemporaryBudget.Current, null);
        try
        {
            if (!IsUsable || !(transaction.Run is null ? transaction.HasLock : _hosted == transaction))
            {
                return false;
            }

            _pages.Refresh();
            Files.ForgetFailures();
            work();
            return true;
        }
#pragma warning disable CA1031 // The step runs again on a fork, which reports a failure that persists.
        catch (Exception)
#pragma warning restore CA1031
        {
            Gate.EndInterrupts();
            Discard();
            return false;
        }
        finally
        {
            // An idle holder must not keep the page store from folding its journal.
            if (IsUsable)
            {
                Pause();
            }

            TemporaryBudget.Current = share;
            WriterHooks.Leave();
            Gate.ExitCall();
        }
    }

    private T? RunStep<T>(
        HostedTransaction transaction,
        IReadOnlyList<TransactionCall> earlier,
        Func<TransactionRun, T> step
    )
        where T : class
    {
        // The open transactions of many databases must not take the memory that is reserved for writes.
        using var scope = MemoryScope.Enter(Host.Memory, isWrite: Host.SharedPages is null);
        ExecutorConnection connection = Connect();
        Gate.AllowInterrupts(connection.Session.Connection);
        if (transaction.Run is null)
        {
            _deltas.RowIds.Clear();
            _hosted = transaction.TryBegin(connection) ? transaction : null;
            if (_hosted is null || (earlier.Count > 0 && transaction.Run!.Replay(earlier) is not null))
            {
                return null;
            }
        }

        T result = step(transaction.Run!);
        connection.Session.ThrowIfFileFailed();
        return transaction.Run!.IsOpen ? result : null;
    }

    // Hands a prepared transaction to its commit, and returns the schema number before the command's changes.
    private long BeginCommand(ExecutorConnection connection)
    {
        if (_hosted is not { } prepared)
        {
            _deltas.RowIds.Clear();
            return connection.Session.SchemaNumber;
        }

        (_hosted, connection.Batch.Calls.IsPrepared) = (null, true);
        return prepared.SchemaNumber;
    }

    private void RollBackHosted()
    {
        if (_hosted is { } transaction && !TryUndo(transaction))
        {
            Discard();
        }

        _hosted = null;
    }

    // Many holders only read, and a new connection would have to load the schema and compile its statements again.
    private bool TryUndo(HostedTransaction transaction)
    {
        (WriterSession session, BatchTransaction batch) = (_connection!.Session, _connection.Batch);
        if (session.Connection.IsAutocommit || _connection.HasClientState || _pages.Overlay.IsModified)
        {
            return false;
        }

        try
        {
            // The calls are rolled back as after a conflict, so this commits nothing.
            session.Hooks.Enter();
            batch.Calls.UndoCalls(ResultCode.Abort, "");
            session.LimitTo(null);
            session.Limits.End();
            StoreChanges(session, default, new AppliedAt(default, transaction.Time, Seed: 0));
            batch.Commit(static _ => { });
            session.ThrowIfFileFailed();
            bool isUndone = !_pages.Overlay.IsModified || FreePages.AreAllThatChanged(_pages.Overlay);
            _pages.Discard();
            return isUndone;
        }
#pragma warning disable CA1031 // Closing the connection has the same effect.
        catch (Exception)
#pragma warning restore CA1031
        {
            return false;
        }
    }
}
