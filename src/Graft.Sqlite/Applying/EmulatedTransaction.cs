namespace Graft.Sqlite;

/// <summary>
/// Emulates a client's transactions and savepoints inside the batch's transaction, and resets transaction-scoped state.
/// </summary>
internal sealed class EmulatedTransaction(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    SchemaTracker schema,
    ForeignKeyCheck keyCheck,
    VirtualTableRows tableRows,
    ChangeCounter changes
)
{
    /// <summary>Whether the entry may have turned <c>PRAGMA defer_foreign_keys</c> on.</summary>
    internal bool MayDefer { get; set; }

    /// <summary>Whether that pragma is on in an interactive transaction.</summary>
    internal bool IsDeferring() =>
        MayDefer && progress.IsInteractive && session.Connection.Scalar("PRAGMA defer_foreign_keys") == "1";

    /// <summary>Applies the value of that pragma that a client's connection carries.</summary>
    internal void SetDeferral(bool defers)
    {
        // Setting this pragma would make SQLite lose count of the violations so far.
        if ((defers || MayDefer) && !session.HasOpenForeignKeys())
        {
            MayDefer = true;
            session.Connection.Execute($"PRAGMA defer_foreign_keys={defers}");
        }
    }

    // The defer_foreign_keys pragma survives a savepoint but must be reset at the end of a transaction.
    internal void ResetDeferral()
    {
        if (MayDefer)
        {
            session.Connection.Execute("PRAGMA defer_foreign_keys=OFF");
        }
    }

    // A request's transaction is implemented as a savepoint, because a real COMMIT or ROLLBACK would end the batch's
    // transaction.
    internal void ChangeTransaction(StatementTraits traits)
    {
        if (progress.IsInteractive)
        {
            outcome.Fail(
                ResultCode.Error,
                traits.HasFlag(StatementTraits.Begins)
                    ? SqliteMessages.NestedTransaction
                    : session.Errors.CommitNotAlone
            );
            return;
        }

        if (traits.HasFlag(StatementTraits.Begins))
        {
            if (progress.InTransaction)
            {
                outcome.Fail(ResultCode.Error, SqliteMessages.NestedTransaction);
                return;
            }

            session.Transaction.Begin();
            progress.InTransaction = true;
            tableRows.BeginTransaction();
        }
        else if (!progress.InTransaction)
        {
            outcome.Fail(
                ResultCode.Error,
                traits.HasFlag(StatementTraits.Commits)
                    ? SqliteMessages.CommitWithoutTransaction
                    : SqliteMessages.RollbackWithoutTransaction
            );
            return;
        }
        else if (traits.HasFlag(StatementTraits.RollsBack))
        {
            End(keep: false);
        }
        else if (keyCheck.HasDeferredViolations())
        {
            outcome.Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
            return;
        }
        else
        {
            End(keep: true);
        }

        outcome.WriteChange(0);
    }

    // FTS4 flushes pending data at a client's savepoint, just as at Graft's own savepoints.
    internal void ChangeSavepoint(SqliteStatement statement, StatementTraits traits)
    {
        if (progress.Head.ExpectsRowCounts)
        {
            outcome.Fail(ResultCode.Error, session.Errors.SavepointWithRowCounts);
            return;
        }

        bool dependsOnBatch = traits.HasFlag(StatementTraits.RollsBackTo) && session.Single.FinishIndexes();
        int code = Savepoint.Step(session, statement);
        if (code != ResultCode.Done)
        {
            string message = session.Connection.Message;
            statement.Reset();
            outcome.FailOrThrow(code, message);
            if (dependsOnBatch)
            {
                // The savepoint doesn't exist, so nothing has undone the writes to the indexes.
                outcome.RetryLocally();
            }

            return;
        }

        statement.Reset();
        if (traits.HasFlag(StatementTraits.RollsBackTo))
        {
            schema.IsStale |= session.SchemaChanged;
            schema.FollowUndone();
        }

        outcome.WriteChange(0);
    }

    internal void End(bool keep)
    {
        if (!progress.InTransaction)
        {
            return;
        }

        progress.InTransaction = false;
        if (keep)
        {
            session.Transaction.Release();
        }
        else
        {
            schema.UndoWithin(session.Transaction);
            tableRows.RollBack();
        }

        ResetDeferral();
    }

    // In autocommit mode the statement would have been a transaction, so check deferred foreign keys now.
    internal bool EndSingle(SqlAnswerMark? mark)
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
                outcome.Answer.RollBack(before);
            }

            schema.UndoWithin(session.Single);
            changes.Undo();
            outcome.Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
        }

        ResetDeferral();
        return isValid;
    }
}
