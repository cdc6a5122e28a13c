namespace Graft.Sqlite;

/// <summary>Rolls back as much of a failed statement as SQLite would on a connection of the client's own.</summary>
internal sealed class StatementFailures(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    SchemaTracker schema,
    EmulatedTransaction transaction
)
{
    /// <summary>The ordinal from which each statement in a client's transaction gets its own savepoint.</summary>
    internal int SavesFrom { get; set; }

    // Whether the statement runs in a transaction that continues if the statement fails.
    internal bool MayFailAlone(SqliteStatement statement, StatementTraits traits) =>
        progress.InTransaction
        && session.Rules.UndoesWholeStatements
        && !statement.IsReadOnly
        && !(
            progress.IsInteractive
                ? progress.Head.ExpectsRowCounts
                : progress.IsAtomic || session.Rules.AbortsFailedTransactions
        )
        && !traits.HasFlag(StatementTraits.DefersForeignKeys);

    // Whether Graft, rather than SQLite, rolls back just this failed statement.
    internal bool IsUndoneAlone(int code, SqliteStatement statement, StatementTraits traits) =>
        !IsUndoneBySqlite(code, statement)
        && (MayFailAlone(statement, traits) || (!progress.IsAtomic && !progress.InTransaction));

    internal void EndFailed(
        SqliteStatement statement,
        StatementTraits traits,
        (int Code, string Message) failed,
        int ordinal,
        long steps,
        bool guarded,
        bool isSaved
    )
    {
        bool mayFailAlone = MayFailAlone(statement, traits);
        (int code, string message) = StatementErrors.Explain(session, failed.Code, failed.Message, traits);
        statement.Reset();
        (code, message) = StatementErrors.ResultOf(session, code, message);

        if (session.Connection.IsAutocommit)
        {
            outcome.Lost = new SkippedStatement(ordinal, code, message, steps, session.Hooks.State());
            return;
        }

        if (outcome.MustLoseTransaction())
        {
            outcome.Lost = new SkippedStatement(ordinal, code, message, steps, session.Hooks.State())
            {
                FailsAlone = true,
            };
            return;
        }

        // Only a constraint conflict may leave changes that must be kept, unless they violate a foreign key, which then
        // becomes the error.
        bool keepsChanges = IsUndoneBySqlite(code, statement);
        if (isSaved)
        {
            EndSaved(keepsChanges);
        }
        else if (!keepsChanges && mayFailAlone)
        {
            // Such errors are rare, and every savepoint makes full-text indexes flush. So savepoints are added only
            // now, by retrying the entry with them from this statement on.
            (SavesFrom, outcome.MustRetry) = (ordinal, true);
            return;
        }
        else if (!keepsChanges && guarded)
        {
            schema.UndoWithin(session.Single);
            transaction.ResetDeferral();
        }
        else if (!keepsChanges && !progress.IsAtomic && !progress.InTransaction)
        {
            schema.UndoWithin(session.Entry);
            session.Entry.Begin();
        }

        if (!keepsChanges || !guarded || transaction.EndSingle(mark: null))
        {
            outcome.Fail(code, StatementErrors.ExplainVacuum(session, message));
        }
    }

    // A statement that violates an immediate foreign key may leave SQLite's counter of deferred violations too high, so
    // that SQLite rejects the COMMIT although no row violates a key. A foreign key that references a shadow table fails
    // inside a virtual table, where SQLite may have no statement journal, and leaves the index partly changed.
    private bool IsUndoneBySqlite(int code, SqliteStatement statement) =>
        session.Rules.UndoesWholeStatements
            ? ErrorClass.IsConflict(code, statement)
                && (
                    code != ResultCode.ConstraintForeignKey
                    || !(session.HasOpenForeignKeys() || session.Hooks.Authorizer.Blockers.Shadows.HasKeys)
                )
            : ResultCode.Primary(code) == ResultCode.Constraint;

    private void EndSaved(bool keepsChanges)
    {
        if (keepsChanges)
        {
            session.Single.Release();
        }
        else
        {
            schema.UndoWithin(session.Single);
        }
    }
}
