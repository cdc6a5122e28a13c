using System.Text;

namespace Graft.Sqlite;

/// <summary><content>Handles failed statements and completes the entry.</content></summary>
internal sealed partial class EntryExecutor
{
    // Whether the statement runs in a transaction that continues if the statement fails.
    private bool MayFailAlone(SqliteStatement statement, StatementTraits traits) =>
        _inTransaction
        && session.Rules.UndoesWholeStatements
        && !statement.IsReadOnly
        && !(_calls.AreOpen ? _head.ExpectsRowCounts : IsAtomic)
        && !traits.HasFlag(StatementTraits.DefersForeignKeys);

    // A statement that violates an immediate foreign key may leave SQLite's counter of deferred violations too high, so
    // that SQLite rejects the COMMIT although no row violates a key. A foreign key that references a shadow table fails
    // inside a virtual table, where SQLite may have no statement journal, and leaves the index partly changed.
    private bool IsUndoneBySqlite(int code, SqliteStatement statement) =>
        session.Rules.UndoesWholeStatements
            ? ErrorClass.IsConflict(code, statement)
                && (
                    code != ResultCode.ConstraintForeignKey
                    || !(session.HasOpenForeignKeys() || _authorizer.Blockers.Shadows.HasKeys)
                )
            : ResultCode.Primary(code) == ResultCode.Constraint;

    // Whether Graft, rather than SQLite, rolls back just this failed statement.
    private bool IsUndoneAlone(int code, SqliteStatement statement, StatementTraits traits) =>
        !IsUndoneBySqlite(code, statement) && (MayFailAlone(statement, traits) || (!IsAtomic && !_inTransaction));

    // If SQLite has rolled back a table that an FTS3 index created during a statement, the index still looks for that
    // table at COMMIT (IndexMerges). We can no longer reach the index, so the batch is replayed without the statement.
    private bool MustLoseTransaction() =>
        !IsForked && _authorizer.ImplicitlyCreated is { } table && !session.Connection.IsAutocommit && !HasTable(table);

    private void EndFailed(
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
        (int code, string message) = session.Errors.Translate(failed.Code, failed.Message, _authorizer.Refusal);
        message = ExplainTemporarySpace(code, ExplainTriggerDepth(WithoutCondition(code, message)), traits);
        statement.Reset();
        (code, message) = ErrorClass.ResultOf(
            code,
            message,
            session.Vfs.SawFailure,
            session.Connection.Library,
            session.Errors
        );

        if (session.Connection.IsAutocommit)
        {
            _lost = new SkippedStatement(ordinal, code, message, steps, session.Hooks.State());
            return;
        }

        if (MustLoseTransaction())
        {
            _lost = new SkippedStatement(ordinal, code, message, steps, session.Hooks.State()) { FailsAlone = true };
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
            (_modes.SavesFrom, _mustRetry) = (ordinal, true);
            return;
        }
        else if (!keepsChanges && guarded)
        {
            UndoWithin(session.Single);
            ForgetPragma();
        }
        else if (!keepsChanges && !IsAtomic && !_inTransaction)
        {
            UndoWithin(session.Entry);
            session.Entry.Begin();
        }

        if (!keepsChanges || !guarded || EndSingle(mark: null))
        {
            Fail(code, message == "cannot VACUUM from within a transaction" ? session.Errors.VacuumNotAlone : message);
        }
    }

    private void EndSaved(bool keepsChanges)
    {
        if (keepsChanges)
        {
            session.Single.Release();
        }
        else
        {
            UndoWithin(session.Single);
        }
    }

    // Rejects the whole request. An unfinished statement may roll back the batch's transaction: either one that was
    // interrupted, or one whose result rows were not all read (observed with a full-text index).
    private void EndRefused(SqliteStatement statement, int code, string reason)
    {
        statement.Reset();
        if (session.Vfs.SawFailure)
        {
            throw new SqliteException(ResultCode.InputOutput, "I/O error while a statement was being aborted.");
        }

        if (session.Connection.IsAutocommit)
        {
            _lost = new SkippedStatement(SkippedStatement.Whole, code, reason, _meter.Used, default);
        }
        else if (MustLoseTransaction())
        {
            _lost = new SkippedStatement(SkippedStatement.Whole, code, reason, ReportedSteps, default);
        }
        else
        {
            Refuse(code, reason);
        }
    }

    private byte[] End(SqlAnswerMark start)
    {
        Validate(start);
        bool undone = Refusal is not null || (_failed && IsAtomic);
        _answer.WriteConnection(Refusal is null ? ReportConnection(isCommitted: !undone) : null);
        if (undone)
        {
            Undo(session.Entry);
        }
        else
        {
            Keep();
        }

        ForgetPragma();

        FollowChanges();
        return Refusal is null
            ? _answer.End(ReportedSteps)
            : _answer.Refuse(ReportedSteps, RefusalCode, Encoding.UTF8.GetBytes(Refusal));
    }

    // Flush virtual table indexes now, so that a failure is an error of this entry rather than of the batch.
    private void Keep()
    {
        if ((_traits | _calls.EarlierTraits).HasFlag(StatementTraits.TouchesVirtual))
        {
            session.Single.WriteIndexes();
        }

        session.Entry.Release();
    }

    private void Validate(SqlAnswerMark start)
    {
        if (Refusal is not null)
        {
            return;
        }

        if (session.Hooks.SawLastRowId)
        {
            // The row with the maximum rowid was written between two statements, when a full-text index flushed pending
            // data.
            Refuse(ResultCode.Constraint, session.Errors.MaximumRowId);
        }
        else if (_failed && IsAtomic)
        {
            // The request is rolled back because of a failed statement, so no other rule applies.
            _inTransaction = false;
        }
        else if (_inTransaction && session.Rules.ReportsFailedCommits && HasFailedCommit())
        {
            Refuse(ResultCode.ConstraintForeignKey, session.Errors.NotApplied(SqliteMessages.ForeignKey));
        }
        else if (_inTransaction)
        {
            Refuse(ResultCode.Error, session.Errors.BeginWithoutCommit);
        }
        else
        {
            ValidateSchema();
            ValidateForeignKeys(start);
            ValidateTemporary();
        }

        if (Refusal is null && _answer.IsOverLimit)
        {
            Refuse(ResultCode.TooBig, session.Errors.ResultTooLarge(_head.AnswerBytesMax));
        }
    }

    // A COMMIT that violates a deferred foreign key leaves its transaction open (sqlite.org/foreignkeys.html, 4.2).
    private bool HasFailedCommit() => _failed && _traits.HasFlag(StatementTraits.Commits) && HasDeferredViolations();

    private void ValidateSchema()
    {
        if (session.Hooks.SawAutomerge)
        {
            Refuse(ResultCode.Error, session.Errors.Automerge);
        }
        else if (_traits.HasFlag(StatementTraits.ChangesSchema) && session.HasTooManyObjects())
        {
            Refuse(ResultCode.Error, session.Errors.TooManyObjects);
        }
        else if (_traits.HasFlag(StatementTraits.ChangesSchema) && HasCostlyView())
        {
            Refuse(ResultCode.Error, session.Errors.ViewTooExpensive);
        }
        else if (_traits.HasFlag(StatementTraits.Alters) && session.HasReservedNameConflict())
        {
            Refuse(ResultCode.Authorization, session.Errors.NotApplied(session.Errors.ReservedName));
        }
        else if (_traits.HasFlag(StatementTraits.ChangesSchema) && session.FindKeyToOwnTable() is { } reason)
        {
            Refuse(ResultCode.Authorization, session.Errors.NotApplied(reason));
        }
    }

    // RELEASE does not check deferred foreign keys, and the batch's COMMIT would fail for all entries.
    private void ValidateForeignKeys(SqlAnswerMark start)
    {
        if (Refusal is not null || !HasDeferredViolations())
        {
            return;
        }

        if (!IsAtomic)
        {
            _answer.RollBack(start);
            Undo(session.Entry);
            session.Entry.Begin();
        }

        Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
    }

    private void FailOrThrow(int code, string message)
    {
        (code, message) = ErrorClass.ResultOf(
            code,
            message,
            session.Vfs.SawFailure,
            session.Connection.Library,
            session.Errors
        );
        Fail(code, message);
    }

    private void Fail(int code, string message)
    {
        _failed = true;
        RecordFailure(code, message);
        _answer.WriteFailure(_item, code, Encoding.UTF8.GetBytes(message));
    }

    private void FailForCount(SqlRowCountMismatch mismatch)
    {
        _failed = true;
        _answer.WriteMismatch(
            _item,
            ResultCode.Abort,
            Encoding.UTF8.GetBytes(session.Errors.RowCountMismatch(mismatch)),
            mismatch
        );
    }

    private void Refuse(int code, string reason) => _refused = (code, reason);
}
