namespace Graft.Sqlite;

/// <summary>Handles indexes whose values a newer rule set computes differently.</summary>
internal static class StaleIndexes
{
    // Selects whole tables, to include indexes on generated columns, whose own SQL does not mention the function.
    private const string Tables =
        "SELECT DISTINCT tbl_name FROM sqlite_master WHERE instr(lower(sql), 'substr')>0"
        + " AND type IN ('table', 'index') ORDER BY tbl_name";

    /// <summary>
    /// Rebuilds the affected indexes, because a row that is missing from an index cannot be deleted. Also turns off FTS
    /// automerge if the new rule set requires that.
    /// </summary>
    /// <param name="connection">
    /// The database. The connection has SQLite's built-in <c>substr</c>, which matches <see cref="SubstringFunction"/>
    /// when the value limit is SQLite's default.
    /// </param>
    /// <param name="before">The old rule set.</param>
    /// <param name="next">The new rule set.</param>
    /// <returns>The reason the rebuild failed, which is the same on every node; null on success.</returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal static string? Rebuild(SqliteConnection connection, SqlRules before, SqlRules next)
    {
        if (next.MergesByCommand && !before.MergesByCommand)
        {
            IndexMerges.TurnOff(connection);
        }

        if (before.HasOwnSubstring || !next.HasOwnSubstring)
        {
            return null;
        }

        string currentTable = "";
        connection.LimitValues(SubstringFunction.CharactersMax);
        try
        {
            foreach (string table in TableShape.Column(connection, Tables))
            {
                currentTable = table;
                connection.Execute($"REINDEX {TableShape.Quoted(table)}");
            }

            return null;
        }
        catch (SqliteException exception) when (ErrorClass.IsResult(exception.Code, fileFailed: false))
        {
            return SqlErrors.For(before).StaleIndex(currentTable, exception.Message);
        }
        finally
        {
            connection.LimitValues(FixedSettings.ValueBytesMax);
        }
    }
}
