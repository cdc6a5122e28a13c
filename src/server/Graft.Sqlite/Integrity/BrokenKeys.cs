namespace Graft.Sqlite;

/// <summary>Finds foreign key violations.</summary>
internal static class BrokenKeys
{
    /// <summary>A query for the tables that have foreign keys.</summary>
    /// <param name="rules">The active rule set if the result affects a replicated decision; otherwise null.</param>
    internal static string Tables(SqlRules? rules) =>
        "SELECT DISTINCT m.name FROM sqlite_master AS m, "
        + $"{PragmaFunctions.Qualifier(rules)}pragma_foreign_key_list(m.name, 'main')"
        + " WHERE m.type='table' ORDER BY 1";

    /// <summary>Checks all tables.</summary>
    /// <returns>
    /// One message per pair of tables with violations, and one per table whose foreign keys cannot be checked.
    /// </returns>
    internal static IReadOnlyList<string> Find(SqliteConnection connection)
    {
        var found = new List<string>();
        foreach (string table in TableShape.Column(connection, Tables(rules: null)))
        {
            Dictionary<string, long> parents = new(StringComparer.Ordinal);
            try
            {
                using SqliteStatement check = connection.Prepare(
                    $"PRAGMA foreign_key_check({TableShape.Quoted(table)})"
                );
                while (check.StepOrThrow())
                {
                    string parent = NameText.Of(check.Bytes(2));
                    parents[parent] = parents.GetValueOrDefault(parent) + 1;
                }
            }
            catch (SqliteException exception) when (ResultCode.Primary(exception.Code) == ResultCode.Error)
            {
                // The foreign key references columns that are not unique.
                found.Add($"the foreign keys of {table} can't be checked: {exception.Message}");
            }

            found.AddRange(
                parents.Select(pair => $"rows in {table} that reference missing rows in {pair.Key}: {pair.Value}")
            );
        }

        return found;
    }
}
