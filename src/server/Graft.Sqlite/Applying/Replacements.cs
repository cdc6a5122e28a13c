namespace Graft.Sqlite;

/// <summary>
/// Finds the statements that may destroy stored values although SQLite reports no update or delete to the authorizer:
/// the <c>REPLACE</c> conflict resolution, and changes to a column.
/// </summary>
internal static class Replacements
{
    /// <summary>Returns the additional traits of the statement that the session has just prepared.</summary>
    internal static StatementTraits TraitsOf(WriterSession session, SqliteStatement? statement)
    {
        // Rows can't have been copied before the temporary schema is used, and its first use clears the cache.
        WriteAuthorizer authorizer = session.Hooks.Authorizer;
        return
            session.Temporary.IsUsed
            && statement is not null
            && authorizer.Traits.HasFlag(StatementTraits.WritesMain)
            && (
                authorizer.Traits.HasFlag(StatementTraits.ChangesSchema)
                    ? authorizer.Traits.HasFlag(StatementTraits.Alters) && HasKeyword(statement.Sql, "DROP"u8)
                    : HasReplace(statement.Sql) || SchemaReplaces(session.Names, authorizer.Writes)
            )
            ? StatementTraits.OverwritesMain
            : StatementTraits.None;
    }

    /// <summary>Whether a statement or a definition uses the <c>REPLACE</c> conflict resolution.</summary>
    internal static bool HasReplace(ReadOnlySpan<byte> sql) => HasKeyword(sql, "REPLACE"u8);

    // Examines the constraints and triggers of the written tables.
    private static bool SchemaReplaces(SchemaNames names, IReadOnlySet<TableWrite> writes) =>
        names.ObjectsWithTemporary.Any(each =>
            HasReplace(each.Sql) && writes.Any(write => write.Table == NameText.Fold(NameText.Of(each.Table)))
        );

    // A word before a parenthesis is a function's name.
    private static bool HasKeyword(ReadOnlySpan<byte> sql, ReadOnlySpan<byte> keyword)
    {
        if (!SqlText.Contains(sql, keyword))
        {
            return false;
        }

        for (var tokens = new SqlTokens(isExact: true); !sql.IsEmpty; sql = sql[tokens.Length..])
        {
            tokens.Read(sql);
            for (int at = 0; at < tokens.Count; at++)
            {
                if (tokens.Is(sql, at, keyword) && !tokens.Is(sql, at + 1, "("u8))
                {
                    return true;
                }
            }
        }

        return false;
    }
}
