namespace Graft.Sqlite.Tests;

/// <summary>
/// The oracle for row changes: a plain SQLite database that starts empty, and to which only the stream is applied.
/// Every old value must match the mirror's row, and every new value must survive being stored.
/// </summary>
internal sealed class Mirror : IDisposable
{
    // SQLITE_DBCONFIG_ENABLE_TRIGGER. The stream includes the changes that triggers made.
    private const int EnableTriggers = 1003;

    private const string Objects =
        "SELECT type, name, sql FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' "
        + "AND tbl_name NOT IN (SELECT name FROM pragma_table_list WHERE type='shadow')";

    private SqliteConnection _connection = Open();
    private long _committed;
    private long _count;

    internal bool IsInTransaction => _count != 0;

    public void Dispose() => _connection.Dispose();

    internal void Apply(RowChange change)
    {
        Assert.InRange(change.Position, _committed + 1, 1L << 53);
        switch (change.Kind)
        {
            case RowChangeKind.Reset:
                Assert.Null(change.Table);
                _connection.Dispose();
                (_connection, _count) = (Open(), 0);
                break;
            case RowChangeKind.Commit:
                Assert.Equal(_count, change.Count);
                (_committed, _count) = (change.Position, -1);
                break;
            case RowChangeKind.Schema:
                _connection.Execute($"PRAGMA legacy_alter_table={change.LegacyAlterTable}");
                _connection.Execute(change.Sql!);
                break;
            default:
                ApplyRow(change);
                break;
        }

        _count++;
    }

    /// <summary>Asserts that a database has the same schema and rows, including rowids and storage classes.</summary>
    /// <param name="query">Queries that database.</param>
    /// <param name="only">The only table that the mirror must have; null for all tables.</param>
    /// <param name="ignoredPrefix">The prefix of the names of objects that the mirror didn't receive.</param>
    internal async Task AssertEqualAsync(
        Func<string, Task<SqlAnswer>> query,
        string? only = null,
        string? ignoredPrefix = null
    )
    {
        string filter =
            (only is null ? "" : $"AND tbl_name='{only}'")
            + (ignoredPrefix is null ? "" : $" AND name NOT GLOB '{ignoredPrefix}*'");
        Assert.Equal(Values(await query($"{Objects} {filter} ORDER BY 1, 2")), Run($"{Objects} ORDER BY 1, 2", []));
        const string Tables =
            "SELECT name FROM pragma_table_list WHERE type='table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'";
        foreach (string table in TableShape.Column(_connection, Tables))
        {
            await AssertRowsEqualAsync(query, table);
        }
    }

    internal async Task AssertRowsEqualAsync(Func<string, Task<SqlAnswer>> query, string table)
    {
        string rowId = TableShape.RowIdOf(_connection, table) is { } name ? $"{name}, " : "";
        string all = $"SELECT {rowId}* FROM {TableShape.Quoted(table)} NOT INDEXED";
        Assert.Equal(Values(await query(all)), Run(all, []));
    }

    private static IEnumerable<SqlValue> Values(SqlAnswer answer)
    {
        var rows = (SqlRows)answer.Results[0];
        return Enumerable.Range(0, rows.Count).SelectMany(row => rows[row].ToArray());
    }

    private static SqliteConnection Open()
    {
        var connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        connection.Library.Configure(connection.Handle, EnableTriggers, 0);
        connection.Execute("PRAGMA foreign_keys=OFF; PRAGMA ignore_check_constraints=ON");
        return connection;
    }

    private void ApplyRow(RowChange change)
    {
        string table = TableShape.Quoted(change.Table!);
        string[] names = [.. change.Columns.Select(TableShape.Quoted)];
        string[] rowId = (change.OldRowId ?? change.NewRowId) is null
            ? []
            : [TableShape.RowIdOf(_connection, change.Table!)!];
        string returning = string.Join(", ", rowId.Concat(names));
        if (change.Before is { } before)
        {
            SqlValue[] old = WithRowId(change.OldRowId, before);
            string where = string.Join(" AND ", rowId.Concat(names).Select(static name => $"{name} IS ?"));
            Assert.Equal(old, Run($"SELECT {returning} FROM {table} WHERE {where}", old));
            Run($"DELETE FROM {table} WHERE {where}", old);
        }

        if (change.After is { } after)
        {
            SqlValue[] row = WithRowId(change.NewRowId, after);
            List<string> generated = TableShape.Column(
                _connection,
                $"SELECT name FROM pragma_table_xinfo({SqlValue.FromText(change.Table!)}) WHERE hidden"
            );
            (string Name, SqlValue Value)[] stored =
            [
                .. rowId.Concat(change.Columns).Zip(row).Where(each => !generated.Contains(each.First)),
            ];
            Run(
                $"INSERT INTO {table}({string.Join(", ", stored.Select(static each => TableShape.Quoted(each.Name)))}) "
                    + $"VALUES({string.Join(", ", stored.Select(static _ => "?"))})",
                [.. stored.Select(static each => each.Value)]
            );
            string where = string.Join(" AND ", rowId.Concat(names).Select(static name => $"{name} IS ?"));
            Assert.Equal(row, Run($"SELECT {returning} FROM {table} WHERE {where}", row));
        }
    }

    private static SqlValue[] WithRowId(long? rowId, IReadOnlyList<SqlValue> values) =>
        rowId is { } id ? [SqlValue.FromInteger(id), .. values] : [.. values];

    private List<SqlValue> Run(string sql, SqlValue[] parameters)
    {
        using SqliteStatement statement = _connection.Prepare(sql);
        for (int i = 0; i < parameters.Length; i++)
        {
            statement.Bind(i + 1, parameters[i]);
        }

        var values = new List<SqlValue>();
        while (statement.StepOrThrow())
        {
            values.AddRange(Enumerable.Range(0, statement.ColumnCount).Select(statement.Value));
        }

        return values;
    }
}
