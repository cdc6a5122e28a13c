namespace Graft.Sqlite;

/// <content>
/// Keeps a request from losing the rows that it holds in temporary tables (docs/internals/sqlite-effects.md, "Temporary
/// objects").
/// </content>
internal sealed partial class EntryExecutor
{
    /// <summary>Why discarding the temporary objects now could lose rows; null if that is safe.</summary>
    /// <remarks>
    /// SQLite resolves a name in the temporary schema first and then in the main one (sqlite3FindTable in build.c), so
    /// a later statement that is meant for a discarded table would use the stored table that it hid.
    /// </remarks>
    internal string? WhyNotDiscardTemporary =>
        session.Temporary.UnusedCopy is { } table ? SqlErrors.UnusedTemporaryCopy(table)
        : FindHiddenRelation() is { } name ? SqlErrors.TemporaryHidesStored(name)
        : null;

    private string? FindHiddenRelation() =>
        session.Temporary.Objects.Count == 0
            ? null
            : session
                .Names.Objects.Where(static each => each.IsRelation)
                .Select(static each => each.FoldedName)
                .FirstOrDefault(session.Temporary.Has);

    private static bool WritesOnlyTemporary(StatementTraits traits) =>
        (traits & (StatementTraits.WritesTemporary | StatementTraits.WritesMain)) == StatementTraits.WritesTemporary;

    // A request that would lose rows together with its temporary tables is rolled back. A statement that failed may be
    // the one that creates the copy, or the one that copies the rows back.
    private void ValidateTemporary()
    {
        if (Refusal is not null || (_failed && IsAtomic))
        {
            return;
        }

        if (session.Temporary.Failure is var (code, error))
        {
            if (_traits.HasFlag(StatementTraits.WritesMain) || WhyNotDiscardTemporary is not null)
            {
                Refuse(code, SqlErrors.FailedWithTemporary(error));
            }
        }
        else if (WhyNotDiscardTemporary is { } reason)
        {
            Refuse(ResultCode.Error, session.Errors.NotApplied(reason));
        }
    }

    private void RecordCopies(SqliteStatement statement, StatementTraits traits, int code)
    {
        if (session.Temporary.IsUsed && code == ResultCode.Done)
        {
            session.Temporary.RecordStatement(statement.Sql, WritesOnlyTemporary(traits), session.Names.Objects);
        }
    }

    private void RecordFailure(int code, string error)
    {
        if (_traits.HasFlag(StatementTraits.CreatesTemporary))
        {
            session.Temporary.Failure ??= (code, error);
        }
    }

    // Rejects a request that needs a temporary table of an earlier request, because it may also drop the original. The
    // second execution for an undo skips rejected requests, so the outcome may depend on this node.
    private void RefuseIfExpired(ReadOnlySpan<byte> sql, int code, string error)
    {
        if (
            session.ReplicatesEffects
            && !_calls.AreOpen
            && !session.Temporary.IsUsed
            && _authorizer.Rights is null
            && session.Hooks.Observer is null
            && !RebuildStatements.IsDropTable(sql)
            && session.Temporary.Recent?.Explain(error) is { } explained
        )
        {
            Refuse(code, session.Errors.NotApplied(explained));
        }
    }

    private string ExplainTemporarySpace(int code, string error, StatementTraits traits) =>
        code == ResultCode.Full && session.Temporary.IsUsed && traits.HasFlag(StatementTraits.WritesTemporary)
            ? SqlErrors.TemporarySpaceExceeded(error, TemporarySchema.BytesMax)
            : error;

    // The authorizer doesn't see a table's new name, and Graft's own SQL runs before the request ends.
    private static bool RenamesToReserved(ReadOnlySpan<byte> sql, StatementTraits traits)
    {
        if (!traits.HasFlag(StatementTraits.WritesTemporary) || !RebuildStatements.IsRenameTable(sql))
        {
            return false;
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        return TemporarySchema.IsReserved(SqlTokens.Name(sql, tokens[tokens.Count - 1]));
    }
}
