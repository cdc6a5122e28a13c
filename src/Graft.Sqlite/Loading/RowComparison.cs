namespace Graft.Sqlite;

/// <summary>
/// Builds the queries that compare a table's rows across three databases: before a write, after the write, and now.
/// </summary>
/// <remarks>All strings are raw (<see cref="RawText"/>).</remarks>
internal sealed class RowComparison
{
    /// <summary>The schema name of the attached database from before the write.</summary>
    internal const string Before = "_before";

    /// <summary>The schema name of the attached database from after the write.</summary>
    internal const string After = "_after";

    private static readonly string[] RowIdNames = ["rowid", "_rowid_", "oid"];

    private RowComparison(DumpedTable table, string[] keys, string[] columns, string sqlNow)
    {
        (Name, Table, Keys, Columns) = (RawText.Key(table.Name), table.Quoted, keys, columns);

        // A table's ON CONFLICT clause may make a row replace another. OR ABORT prevents that but also changes the
        // behavior of triggers, so use it only for such tables.
        OnConflict = sqlNow.Contains("CONFLICT", StringComparison.OrdinalIgnoreCase) ? "OR ABORT " : "";
    }

    /// <summary>The folded table name.</summary>
    internal string Name { get; }

    /// <summary>The quoted table name.</summary>
    internal string Table { get; }

    /// <summary>The quoted columns that identify a row.</summary>
    internal string[] Keys { get; }

    /// <summary>The quoted columns that are stored in all three databases, including the keys.</summary>
    internal string[] Columns { get; }

    /// <summary>Whether the key is a rowid that has no alias column.</summary>
    internal bool HasHiddenKey { get; private init; }

    /// <summary>
    /// The foreign key columns. Each element has an index into <see cref="Columns"/>, the <see cref="Name"/> of the
    /// parent table, and the referenced column, quoted and in lower case.
    /// </summary>
    internal IReadOnlyList<(int Column, string Parent, string Key)> References { get; private init; } = [];

    /// <summary>The conflict clause for INSERT and UPDATE that keeps other rows from being replaced.</summary>
    internal string OnConflict { get; }

    /// <summary>A query for the <see cref="Columns"/> of the rows that the write deleted.</summary>
    internal string Removed =>
        $"SELECT {List("b")} FROM {Before}.{Table} AS b WHERE NOT EXISTS "
        + $"(SELECT 1 FROM {After}.{Table} AS a WHERE {SameKey("a", "b")})";

    /// <summary>A query for any deleted row that has already been restored.</summary>
    internal string Restored =>
        $"SELECT 1 FROM {Before}.{Table} AS b JOIN main.{Table} AS n ON {SameKey("n", "b")} "
        + $"WHERE {Same("n", "b")} AND NOT EXISTS "
        + $"(SELECT 1 FROM {After}.{Table} AS a WHERE {SameKey("a", "b")}) LIMIT 1";

    /// <summary>A query for the deleted rows whose key now belongs to a different row.</summary>
    internal string Taken =>
        $"SELECT {List("b")} FROM {Before}.{Table} AS b JOIN main.{Table} AS n ON {SameKey("n", "b")} "
        + $"WHERE NOT ({Same("n", "b")}) AND NOT EXISTS "
        + $"(SELECT 1 FROM {After}.{Table} AS a WHERE {SameKey("a", "b")})";

    /// <summary>
    /// A query for the rows that the write changed: <see cref="Columns"/> before the write, then after the write.
    /// </summary>
    internal string Changed =>
        $"SELECT {List("b")},{List("a")} FROM {Before}.{Table} AS b JOIN {After}.{Table} AS a ON {SameKey("a", "b")} "
        + $"WHERE NOT ({Same("a", "b")})";

    /// <summary>A query for the number of rows that the write inserted.</summary>
    internal string Added =>
        $"SELECT count(*) FROM {After}.{Table} AS a WHERE NOT EXISTS "
        + $"(SELECT 1 FROM {Before}.{Table} AS b WHERE {SameKey("b", "a")})";

    /// <summary>Returns an SQL condition that matches rows with the same key as the given row.</summary>
    /// <param name="values">Literals for <see cref="Columns"/>.</param>
    /// <param name="prefix">The alias of the table and a dot, if the columns need one.</param>
    internal string HasKey(string[] values, string prefix = "") =>
        string.Join(" AND ", Keys.Select(key => $"{prefix}{key} IS {values[Array.IndexOf(Columns, key)]}"));

    /// <summary>
    /// Returns an SQL condition that matches a row with exactly these values. The condition includes the key, so that
    /// SQLite can look the row up.
    /// </summary>
    internal string HasRow(string[] values) =>
        $"{HasKey(values)} AND "
        + string.Join(" AND ", Columns.Select((column, at) => $"{column} IS {values[at]} COLLATE BINARY"));

    /// <summary>Returns a string that identifies a row across all tables.</summary>
    internal string IdentityOf(string[] values) => $"{Table}{HasKey(values)}";

    /// <summary>Creates the comparison for a table.</summary>
    /// <param name="connection">A connection with all three databases.</param>
    /// <param name="table">A table in the database from before the write.</param>
    /// <param name="omission">The reason the table's rows cannot be compared.</param>
    /// <returns>Null if the rows cannot be compared.</returns>
    internal static RowComparison? Of(SqliteConnection connection, DumpedTable table, out string? omission)
    {
        (string Name, long Key)[] before = ColumnsOf(connection, Before, table.Name);
        (string Name, long Key)[] after = ColumnsOf(connection, After, table.Name);
        (string Name, long Key)[] now = ColumnsOf(connection, "main", table.Name);
        string sqlNow = SqlNow(connection, table);
        omission =
            after.Length == 0 ? "the write dropped the table"
            : sqlNow.Length == 0 ? "the table no longer exists"
            : null;
        if (omission is not null)
        {
            return null;
        }

        string[] columns =
        [
            .. from column in before
            let key = RawText.Key(column.Name)
            where
                Array.Exists(after, other => RawText.Key(other.Name) == key)
                && Array.Exists(now, other => RawText.Key(other.Name) == key)
            select column.Name,
        ];
        string[] keys = [.. from column in before where column.Key > 0 orderby column.Key select column.Name];
        if (keys.Except(columns, StringComparer.Ordinal).Any())
        {
            omission = "the table's primary key has changed";
            return null;
        }

        string[] quoted = [.. columns.Select(TableShape.Quoted)];
        if (keys.Length > 0)
        {
            return new(table, [.. keys.Select(TableShape.Quoted)], quoted, sqlNow)
            {
                References = ReferencesOf(connection, table, quoted),
            };
        }

        string? rowId = Array.Find(RowIdNames, name =>
            !before.Concat(now).Any(column => RawText.Key(column.Name) == name)
        );
        omission = rowId is null ? "the table has no primary key or accessible rowid" : null;
        return rowId is null
            ? null
            : new(table, [rowId], [rowId, .. quoted], sqlNow)
            {
                HasHiddenKey = true,
                References = ReferencesOf(connection, table, [rowId, .. quoted]),
            };
    }

    // The table may have been rebuilt since the write, with other constraints.
    private static string SqlNow(SqliteConnection connection, DumpedTable table)
    {
        using SqliteStatement read = RawText.Prepare(
            connection,
            "SELECT sql FROM main.sqlite_master "
                + $"WHERE type='table' AND name={SqlLiteral.Of(table.Name)} COLLATE NOCASE"
        );
        return read.StepOrThrow() ? RawText.Of(read, 0) : "";
    }

    // Returns one element per column of a composite foreign key.
    private static (int Column, string Parent, string Key)[] ReferencesOf(
        SqliteConnection connection,
        DumpedTable table,
        string[] columns
    )
    {
        var found = new List<(int, string, string)>();
        using SqliteStatement read = RawText.Prepare(connection, $"PRAGMA {Before}.foreign_key_list({table.Quoted})");
        while (read.StepOrThrow())
        {
            string from = RawText.Key(TableShape.Quoted(RawText.Of(read, 3)));
            int column = Array.FindIndex(columns, name => RawText.Key(name) == from);
            (long position, string parent) = (read.Integer(1), RawText.Of(read, 2));

            // Without a column list, a foreign key refers to the primary key.
            string? to =
                read.Type(4) != SqlValueKind.Null
                    ? RawText.Of(read, 4)
                    : Array.Find(ColumnsOf(connection, Before, parent), key => key.Key == position + 1).Name;
            if (column >= 0 && to is not null)
            {
                found.Add((column, RawText.Key(parent), RawText.Key(TableShape.Quoted(to))));
            }
        }

        return [.. found];
    }

    // Excludes generated columns.
    private static (string Name, long Key)[] ColumnsOf(SqliteConnection connection, string database, string table)
    {
        var columns = new List<(string, long)>();
        using SqliteStatement read = RawText.Prepare(
            connection,
            $"PRAGMA {database}.table_xinfo({TableShape.Quoted(table)})"
        );
        while (read.StepOrThrow())
        {
            if (read.Integer(6) == 0)
            {
                columns.Add((RawText.Of(read, 1), read.Integer(5)));
            }
        }

        return [.. columns];
    }

    private string List(string alias) => string.Join(',', Columns.Select(column => $"{alias}.{column}"));

    private string SameKey(string left, string right) =>
        string.Join(" AND ", Keys.Select(key => $"{left}.{key} IS {right}.{key}"));

    // Compare with BINARY: values that differ count as different even if the column's collation treats them as equal.
    private string Same(string left, string right) =>
        string.Join(" AND ", Columns.Select(column => $"{left}.{column} IS {right}.{column} COLLATE BINARY"));
}
