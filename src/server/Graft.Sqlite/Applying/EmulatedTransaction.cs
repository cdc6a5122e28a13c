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
    // The savepoints of a request's transaction. Those of an interactive transaction need no tracking.
    private readonly TransactionTracker _tracker = new();

    // The index of the result of the statement that began the request's transaction.
    private int _firstResult;

    /// <summary>Whether a <c>SAVEPOINT</c> began the request's transaction.</summary>
    internal bool BeganWithSavepoint { get; private set; }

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

            Begin(withSavepoint: false);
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
        else
        {
            Commit();
            return;
        }

        outcome.WriteChange(0);
    }

    // FTS4 flushes pending data at a client's savepoint, just as at Graft's own savepoints.
    internal void ChangeSavepoint(SqliteStatement statement, StatementTraits traits)
    {
        if (progress.IsInteractive && progress.Head.ExpectsRowCounts)
        {
            outcome.Fail(ResultCode.Error, session.Errors.SavepointWithRowCounts);
            return;
        }

        // Savepoint statements are never cached, so this statement is the last one that the authorizer has seen.
        (StatementKind kind, string name) = session.Hooks.Authorizer.LastSavepoint;
        bool isTracked = !progress.IsInteractive;
        if (isTracked && kind == StatementKind.Savepoint && !progress.InTransaction)
        {
            Begin(withSavepoint: true);
        }
        else if (
            isTracked
            && kind == StatementKind.Release
            && progress.InTransaction
            && _tracker.IsCommittedByRelease(name)
        )
        {
            ReleaseOutermost();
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
        if (isTracked)
        {
            Track(kind, name);
        }

        if (traits.HasFlag(StatementTraits.RollsBackTo))
        {
            schema.IsStale |= session.SchemaChanged;
            schema.FollowUndone();
        }

        outcome.WriteChange(0);
    }

    /// <summary>Rolls back the request's transaction after a failure, unless that has already happened.</summary>
    internal void Abort()
    {
        End(keep: false);
        outcome.RolledBackFrom = _firstResult;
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
            tableRows.RollBack(0);
        }

        // The earlier statements of an atomic request may have left violations, which the reset would make SQLite
        // forget (PragTyp_FLAG in pragma.c).
        if (!(session.Rules.AbortsFailedTransactions && session.HasOpenForeignKeys()))
        {
            ResetDeferral();
        }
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

    private void Begin(bool withSavepoint)
    {
        session.Transaction.Begin();
        (progress.InTransaction, BeganWithSavepoint, _firstResult) = (
            true,
            withSavepoint,
            outcome.Answer.Mark().Results
        );
        tableRows.Save(0);
        _tracker.Clear();
        if (!withSavepoint)
        {
            _tracker.Apply(StatementKind.Begin);
        }
    }

    private void Commit()
    {
        if (keyCheck.HasDeferredViolations())
        {
            outcome.Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
            return;
        }

        End(keep: true);
        outcome.WriteChange(0);
    }

    // An atomic request is itself a transaction, so its deferred foreign keys are checked only at its end.
    private void ReleaseOutermost()
    {
        if (!progress.IsAtomic)
        {
            Commit();
            return;
        }

        progress.InTransaction = false;
        session.Transaction.Release();
        outcome.WriteChange(0);
    }

    private void Track(StatementKind kind, string name)
    {
        _tracker.Apply(kind, name);
        if (kind == StatementKind.Savepoint)
        {
            tableRows.Save(_tracker.Depth);
        }
        else if (kind == StatementKind.RollbackTo)
        {
            tableRows.RollBack(_tracker.Depth);
        }
    }
}
