namespace Graft.Sqlite;

/// <content>Creates vector indexes, and rejects vector search under statement replication.</content>
internal sealed partial class EntryExecutor
{
    // Replaces a compiled statement that creates a vector index. The statement as sent has already been authorized, and
    // the replacement differs only in the indexed expression. Returns the error if the definition is invalid.
    private (int Code, string Reason)? TranslateVectorIndex(
        ref SqliteStatement statement,
        StatementTraits traits,
        ReadOnlySpan<byte> sql
    )
    {
        if (session.Functions.Vectors is null || !traits.HasFlag(StatementTraits.ChangesSchema))
        {
            return null;
        }

        try
        {
            byte[]? translated = VectorIndexSql.Translate(session.Connection, sql);
            VectorIndexSql.EnsurePortable(translated ?? sql);
            if (translated is not null)
            {
                SqliteStatement replacement = session.Connection.Prepare(NameText.Of(translated));
                statement.Dispose();
                statement = replacement;
            }

            return null;
        }
        catch (SqliteException invalid) when (ErrorClass.IsResult(invalid.Code, session.Vfs.SawFailure))
        {
            return (invalid.Code, invalid.Message);
        }
        catch
        {
            statement.Dispose();
            throw;
        }
    }

    // Whether a statement has just failed to compile because this connection lacks vector search. Released rule sets
    // keep SQLite's error.
    private bool LacksVectorSearch(int code) =>
        code == ResultCode.Error
        && session.Rules.AllowsEffects
        && session.Functions.Vectors is null
        && SqliteMessages.UnknownName(session.Connection.Message) is { } name
        && (VectorSearch.IsFunction(name) || name.Equals(NearestTable.Name, StringComparison.OrdinalIgnoreCase));
}
