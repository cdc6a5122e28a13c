namespace Graft.Sqlite;

/// <summary>Looks up the table structure that is needed to read a table in full.</summary>
internal static class TableShape
{
    private static readonly string[] RowIdNames = ["rowid", "_rowid_", "oid"];

    /// <summary>
    /// Returns a name by which the rowid can be read; null if the table has no rowid, or if columns shadow all three
    /// rowid names.
    /// </summary>
    /// <param name="connection">The database.</param>
    /// <param name="table">The table's name.</param>
    /// <param name="rules">The active rule set if the result affects a replicated decision; otherwise null.</param>
    internal static string? RowIdOf(SqliteConnection connection, string table, SqlRules? rules = null)
    {
        string schema = PragmaFunctions.Qualifier(rules);

        // In a WITHOUT ROWID table, the primary key index is the table itself and has no row in the schema.
        bool hasRowId =
            connection.Scalar(
                $"SELECT 1 FROM {schema}pragma_index_list({Literal(table)}, 'main') AS i WHERE i.origin='pk' "
                    + "AND NOT EXISTS (SELECT 1 FROM sqlite_master AS m WHERE m.type='index' AND m.name=i.name)"
            )
            is null;
        List<string> names = Column(
            connection,
            $"SELECT name FROM {schema}pragma_table_xinfo({Literal(table)}, 'main')"
        );
        return hasRowId ? RowIdName(names) : null;
    }

    /// <summary>Returns a name of the rowid that none of the columns has, or null.</summary>
    internal static string? RowIdName(List<string> columns) =>
        RowIdNames.FirstOrDefault(name => !columns.Contains(name, StringComparer.OrdinalIgnoreCase));

    /// <summary>Returns the names of the stored columns.</summary>
    internal static List<string> StoredColumns(SqliteConnection connection, string table) =>
        Column(connection, $"SELECT name FROM temp.pragma_table_xinfo({Literal(table)}) WHERE hidden IN (0, 3)");

    /// <summary>
    /// Returns whether <c>VACUUM</c> may assign new rowids, which <c>VACUUM INTO</c> never does. That affects tables
    /// with neither a primary key nor an index (<c>xferOptimization</c> in SQLite's insert.c), including SQLite's own.
    /// </summary>
    internal static bool VacuumRenumbers(SqliteConnection connection) =>
        connection.Scalar(
            "SELECT 1 FROM sqlite_master AS m WHERE type='table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND CASE "
                + "WHEN rootpage=0 OR name IN (SELECT tbl_name FROM sqlite_master WHERE type='index') THEN 0 "
                + "ELSE NOT EXISTS (SELECT 1 FROM temp.pragma_table_info(m.name) WHERE pk>0) END"
        )
            is not null
        || Column(connection, "SELECT name FROM sqlite_master WHERE type='table' AND name GLOB 'sqlite_*'")
            .Exists(table => HasRowIdGaps(connection, table));

    private static bool HasRowIdGaps(SqliteConnection connection, string table) =>
        connection.Scalar($"SELECT min(rowid)<>1 OR max(rowid)<>count(*) FROM main.{Quoted(table)}") == "1";

    /// <summary>Runs a query and returns the first column of every row.</summary>
    internal static List<string> Column(SqliteConnection connection, string sql)
    {
        var values = new List<string>();
        using SqliteStatement statement = connection.Prepare(sql);
        while (statement.StepOrThrow())
        {
            values.Add(NameText.Of(statement.Bytes(0)));
        }

        return values;
    }

    internal static string Quoted(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    internal static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}
