namespace Graft.Sqlite;

/// <summary>
/// Keeps a request from losing the rows that it holds in temporary objects (docs/internals/sqlite-effects.md,
/// "Temporary objects").
/// </summary>
internal sealed class TemporaryGuard(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    CarriedConnection client,
    SchemaTracker schema
)
{
    /// <summary>Why discarding the temporary objects now could lose rows; null if that is safe.</summary>
    /// <remarks>
    /// SQLite resolves a name in the temporary schema first and then in the main one (sqlite3FindTable in build.c), so
    /// a later statement that is meant for a discarded table would use the stored table that it hid.
    /// </remarks>
    internal string? WhyNotDiscardTemporary =>
        !client.MayLoseTemporary ? null
        : session.Temporary.UnusedCopy is { } table ? SqlErrors.UnusedTemporaryCopy(table)
        : client.IsPresent && session.Temporary.UnusedTrigger is { } trigger ? ConnectionErrors.UnusedTrigger(trigger)
        : FindHiddenRelation() is { } name ? SqlErrors.TemporaryHidesStored(name)
        : null;

    /// <summary>Whether a statement that isn't read-only may write to the main schema.</summary>
    /// <remarks>
    /// SQLite reports a temporary trigger as an insert into its table's schema (sqlite3BeginTrigger in trigger.c). It
    /// reports nothing if IF EXISTS skips a DROP, or IF NOT EXISTS an index (sqlite3DropTable and sqlite3CreateIndex in
    /// build.c).
    /// </remarks>
    internal bool MayWriteMain(SqliteStatement statement, StatementTraits traits) =>
        (traits & (StatementTraits.WritesTemporary | StatementTraits.WritesMain)) switch
        {
            StatementTraits.WritesMain => true,
            StatementTraits.WritesTemporary => false,
            StatementTraits.None => !session.Temporary.IsAllowed || !TemporaryStatements.CreatesOrDrops(statement.Sql),
            _ => TemporaryStatements.CreatedName(statement.Sql) is null,
        };

    internal string? WhyNotReturnTemporary()
    {
        if (!client.OwnsTemporary || !session.Temporary.IsUsed)
        {
            return null;
        }

        schema.Refresh();
        return client.PrepareCommit(progress.AllTraits);
    }

    // A request that would lose rows together with its temporary tables is rolled back. A statement that failed may be
    // the one that creates the copy, or the one that copies the rows back.
    internal void Validate()
    {
        if (outcome.Refusal is not null || outcome.HasFailedAtomically)
        {
            return;
        }

        if (client.OwnsTemporary && WhyNotDiscardTemporary is null)
        {
            if (WhyNotReturnTemporary() is { } tooLarge)
            {
                outcome.Refuse(ResultCode.TemporaryTooLarge, session.Errors.NotApplied(tooLarge));
            }
        }
        else if (session.Temporary.Failure is var (code, error))
        {
            if (progress.Traits.HasFlag(StatementTraits.WritesMain) || WhyNotDiscardTemporary is not null)
            {
                outcome.Refuse(code, SqlErrors.FailedWithTemporary(error));
            }
        }
        else if (WhyNotDiscardTemporary is { } reason)
        {
            outcome.Refuse(ResultCode.Error, session.Errors.NotApplied(reason));
        }
    }

    internal void RecordCopies(SqliteStatement statement, StatementTraits traits, int code)
    {
        if (session.Temporary.IsUsed && client.TracksCopies && code == ResultCode.Done)
        {
            session.Temporary.RecordStatement(statement.Sql, WritesOnlyTemporary(traits), session.Names.Objects);
        }
    }

    // Rejects a request that needs a temporary table of an earlier request, because it may also drop the original. The
    // second execution for an undo skips rejected requests, so the outcome may depend on this node.
    internal void RefuseIfExpired(ReadOnlySpan<byte> sql, int code, string error)
    {
        if (
            session.Temporary.Recent is { } recent
            && !progress.IsInteractive
            && !client.OwnsTemporary
            && !session.Temporary.IsUsed
            && session.Hooks.Authorizer.Rights is null
            && session.Hooks.Observer is null
            && !RebuildStatements.IsDropTable(sql)
            && recent.Explain(error) is { } explained
        )
        {
            outcome.Refuse(code, session.Errors.NotApplied(explained));
        }
    }

    private static bool WritesOnlyTemporary(StatementTraits traits) =>
        (traits & (StatementTraits.WritesTemporary | StatementTraits.WritesMain)) == StatementTraits.WritesTemporary;

    private string? FindHiddenRelation() =>
        session.Temporary.Objects.Count == 0
            ? null
            : session
                .Names.Objects.Where(static each => each.IsRelation)
                .Select(static each => each.FoldedName)
                .FirstOrDefault(session.Temporary.Has);
}
