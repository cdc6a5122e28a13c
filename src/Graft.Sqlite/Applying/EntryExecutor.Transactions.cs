namespace Graft.Sqlite;

/// <summary>
/// <content>Emulates transactions inside the batch's transaction, and resets transaction-scoped state.</content>
/// </summary>
internal sealed partial class EntryExecutor
{
    // In autocommit mode the statement would have been a transaction, so check deferred foreign keys now.
    private bool EndSingle(SqlAnswerMark? mark)
    {
        bool isValid = !session.HasOpenForeignKeys();
        if (isValid)
        {
            session.Single.Release();
        }
        else
        {
            if (mark is { } before)
            {
                _answer.RollBack(before);
            }

            UndoWithin(session.Single);
            session.Hooks.Uncount(_changes);
            _changes = 0;
            Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
        }

        ForgetPragma();
        return isValid;
    }

    private void Undo(Savepoint savepoint)
    {
        savepoint.Undo();
        _schemaStale |= session.SchemaChanged;
    }

    // The defer_foreign_keys pragma survives a savepoint but must be reset at the end of a transaction.
    private void ForgetPragma()
    {
        if (_sawPragma)
        {
            session.Connection.Execute("PRAGMA defer_foreign_keys=OFF");
        }
    }

    // A request's transaction is implemented as a savepoint, because a real COMMIT or ROLLBACK would end the batch's
    // transaction.
    private void ChangeTransaction(StatementTraits traits)
    {
        if (_calls.AreOpen)
        {
            Fail(
                ResultCode.Error,
                traits.HasFlag(StatementTraits.Begins)
                    ? SqliteMessages.NestedTransaction
                    : session.Errors.CommitNotAlone
            );
            return;
        }

        if (traits.HasFlag(StatementTraits.Begins))
        {
            if (_inTransaction)
            {
                Fail(ResultCode.Error, SqliteMessages.NestedTransaction);
                return;
            }

            session.Transaction.Begin();
            _inTransaction = true;
            _tableRows.BeginTransaction();
        }
        else if (!_inTransaction)
        {
            Fail(
                ResultCode.Error,
                traits.HasFlag(StatementTraits.Commits)
                    ? SqliteMessages.CommitWithoutTransaction
                    : SqliteMessages.RollbackWithoutTransaction
            );
            return;
        }
        else if (traits.HasFlag(StatementTraits.RollsBack))
        {
            EndTransaction(keep: false);
        }
        else if (HasDeferredViolations())
        {
            Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
            return;
        }
        else
        {
            EndTransaction(keep: true);
        }

        WriteChange(0);
    }

    private void EndTransaction(bool keep)
    {
        if (!_inTransaction)
        {
            return;
        }

        _inTransaction = false;
        if (keep)
        {
            session.Transaction.Release();
        }
        else
        {
            UndoWithin(session.Transaction);
            _tableRows.RollBack();
        }

        ForgetPragma();
    }

    // A cached statement that detects a schema change takes two more steps than a freshly prepared one.
    private void RefreshSchema()
    {
        if (_schemaStale)
        {
            _schemaStale = false;
            session.ReloadSchema();
            if (session.Costs.Worst > SqlRequest.StepBudgetMax)
            {
                Refuse(ResultCode.Error, session.Errors.ViewTooExpensive);
            }
            else if (session.Temporary.FindHiddenVirtualTable(session.Names.Objects) is { } name)
            {
                Refuse(ResultCode.Authorization, SqlErrors.TemporaryHidesVirtual(name));
            }
        }
    }

    // After a change, SQLite's in-memory schema may differ from a freshly loaded one, which another node may have.
    private void FollowChanges()
    {
        if (
            !Planted.StatisticsOutliveRollback
            && (_schemaStale || (_traits & (StatementTraits.WritesStatistics | StatementTraits.ChangesSchema)) != 0)
        )
        {
            session.ReloadStatistics();
        }
    }
}
