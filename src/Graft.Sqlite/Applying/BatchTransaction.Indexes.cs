namespace Graft.Sqlite;

/// <content>
/// Errors that reject an entry instead of halting the node: corruption errors that SQLite reports although the file is
/// intact (docs/internals/sqlite.md, J7), and errors of Graft's own SQL on the client's schema (section 8).
/// </content>
internal sealed partial class BatchTransaction
{
    private bool IsOfEntry(SqliteException exception) =>
        exception.IsOfIndex
        || ((CorruptionCheck.IsCorruption(exception) || IsOfSchema(exception)) && !session.Vfs.SawFailure);

    // If this node's file is corrupt, the schema is still malformed after the rollback, and Rebuild throws before the
    // entry's result is returned.
    private static bool IsOfSchema(SqliteException exception) =>
        ErrorClass.FollowsFromData(exception.Code) || CorruptionCheck.IsNotUnderstood(exception);

    /// <summary>
    /// Rolls back the batch when a full-text index cannot write an entry's changes, or SQLite reports corruption during
    /// the entry. A transaction cannot be committed after such an error (SQLITE_CorruptRdOnly in SQLite's vdbe.c).
    /// </summary>
    /// <remarks>
    /// If indexes are inconsistent with their tables, they are rebuilt before the entry is retried. If all nodes loaded
    /// such indexes, all nodes rebuild them. If only this node has an inconsistent index, the rebuild gives this node
    /// the same result as the others. If the entry fails again and the file is intact, the error is a deterministic
    /// result of the statement and the state.
    /// </remarks>
    /// <exception cref="SqliteException">The file is corrupt.</exception>
    private void RollBack(Entry entry, SqliteException exception)
    {
        session.RollBack();
        session.Hooks.Ids?.EndCall();
        _executor.Calls.ForgetCalls();
        if (exception.IsOfIndex)
        {
            Refuse(entry, exception.Code, session.Errors.CorruptFullTextIndex(exception.Message));
            return;
        }

        if (IsOfSchema(exception))
        {
            Refuse(entry, ResultCode.Error, SqlErrors.UncheckableSchema(exception.Message));
            return;
        }

        // Without a completed check, this node could reject an entry that the other nodes repair and apply.
        if (corruption.Check() is not null || corruption.IsInconclusive)
        {
            throw exception;
        }

        corruption.TakeRepair();
        entry.NeedsIndexes |= corruption.HasBadIndexes;
        if (entry.SawCorruption)
        {
            Refuse(entry, exception.Code, session.Errors.NotApplied(entry.Unbuilt ?? exception.Message));
        }

        entry.SawCorruption = true;
    }

    private static void Refuse(Entry entry, int code, string reason)
    {
        entry.Skipped.Clear();
        entry.Skipped.Add(new SkippedStatement(SkippedStatement.Whole, code, reason, 0, default));
    }
}
