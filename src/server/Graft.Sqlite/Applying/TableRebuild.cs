using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// The SQL that rebuilds a table with a new definition. Create an instance while the old table exists.
/// </summary>
/// <remarks>
/// The rows wait in a temporary table while the table is dropped and created again. Renaming either table instead would
/// make SQLite rewrite or reject the definitions that mention the name.
/// </remarks>
internal sealed class TableRebuild
{
    private const string Copy = "temp._graft_rebuild";

    private readonly SqliteConnection _connection;
    private readonly string _table;
    private readonly string _literal;
    private readonly string? _rowId;
    private readonly bool _hadAlias;
    private readonly List<string> _columns;
    private readonly List<string> _kinds;
    private readonly List<string> _dependents;
    private readonly string? _sequence;

    /// <summary>Reads everything that <c>DROP TABLE</c> will remove, except the rows.</summary>
    /// <param name="connection">A connection on which no temporary object hides the table.</param>
    /// <param name="name">The table's name as stored in the schema.</param>
    /// <param name="names">The schema.</param>
    internal TableRebuild(SqliteConnection connection, string name, SchemaNames names)
    {
        (_connection, _table, _literal) = (connection, $"main.{TableShape.Quoted(name)}", TableShape.Literal(name));
        _rowId = TableShape.RowIdOf(connection, name);
        _hadAlias = HasAlias;
        _columns = ReadStored("name");
        _kinds = ReadKinds();

        // The order of creation determines the order in which triggers fire. SQLite stores a temporary trigger's SQL
        // without the word TEMP.
        string ofTable = $"tbl_name={_literal} COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL";
        _dependents =
        [
            .. Texts($"SELECT sql FROM main.sqlite_master WHERE {ofTable} ORDER BY rowid"),
            .. Texts($"SELECT 'CREATE TEMP' || substr(sql, 7) FROM temp.sqlite_master WHERE {ofTable} ORDER BY rowid"),
        ];
        if (IsInMain("sqlite_stat1"))
        {
            _dependents.AddRange(
                Texts(
                    "SELECT 'INSERT INTO main.sqlite_stat1 VALUES (' || quote(tbl) || ',' || quote(idx) || ',' || "
                        + $"quote(stat) || ')' FROM main.sqlite_stat1 WHERE tbl={_literal}"
                )
            );
        }

        _sequence = IsInMain("sqlite_sequence")
            ? connection.Scalar($"SELECT CAST(seq AS INTEGER) FROM main.sqlite_sequence WHERE name={_literal}")
            : null;
        KeyTables = Texts(
            "SELECT DISTINCT m.name FROM main.sqlite_master AS m, temp.pragma_foreign_key_list(m.name, 'main') AS k "
                + $"WHERE m.type='table' AND k.\"table\"={_literal} COLLATE NOCASE UNION SELECT {_literal}"
        );

        // The temporary schema can have its own tables of these names.
        bool IsInMain(string table) => names.Objects.Any(each => each.IsRelation && each.FoldedName == table);
    }

    /// <summary>The table and the tables that reference it, whose foreign keys the rebuild can affect.</summary>
    internal IReadOnlyList<string> KeyTables { get; }

    internal string CreateCopy => $"CREATE TABLE {Copy}({CopyColumns})";

    internal string SaveRows =>
        _rowId is null
            ? $"INSERT INTO {Copy} SELECT {Columns} FROM {_table}"
            : $"INSERT INTO {Copy}(rowid, {CopyColumns}) SELECT {_rowId}, {Columns} FROM {_table}";

    internal string DropTable => $"DROP TABLE {_table}";

    /// <summary>Whether the new table has the same primary key columns and the same generated columns.</summary>
    internal bool KeepsKinds => _kinds.SequenceEqual(ReadKinds(), StringComparer.Ordinal);

    /// <summary>Whether the new table's primary key has become its rowid, which replaces the old rowids.</summary>
    internal bool ChangesRowIds => HasAlias && !_hadAlias;

    /// <summary>Fills the new table. <c>OR ABORT</c> overrides conflict clauses, which could discard rows.</summary>
    internal string RestoreRows =>
        _rowId is null || HasAlias
            ? $"INSERT OR ABORT INTO {_table}({Columns}) SELECT {CopyColumns} FROM {Copy}"
            : $"INSERT OR ABORT INTO {_table}({_rowId}, {Columns}) SELECT rowid, {CopyColumns} FROM {Copy}";

    private string Columns => string.Join(", ", _columns.Select(TableShape.Quoted));

    // The columns have no types, so that they store every value unchanged.
    private string CopyColumns => string.Join(", ", _columns.Select(static (_, at) => CopyColumn(at)));

    // An INTEGER PRIMARY KEY is the only primary key without an index.
    private bool HasAlias =>
        _connection.Scalar(
            $"SELECT 1 FROM temp.pragma_table_info({_literal}) WHERE pk>0 AND NOT EXISTS "
                + $"(SELECT 1 FROM temp.pragma_index_list({_literal}) WHERE origin='pk')"
        )
            is not null;

    /// <summary>
    /// Returns the error for the first saved value that the new table would change irreversibly; null if there is none.
    /// </summary>
    /// <param name="column">The altered column.</param>
    /// <param name="definition">The new table's SQL.</param>
    internal string? WhyNotConvert(string column, ReadOnlySpan<byte> definition)
    {
        // A generated column has no saved values.
        int at = _columns.FindIndex(each => NameText.Fold(each) == NameText.Fold(column));

        // SQLite replaces a NULL in an INTEGER PRIMARY KEY with a new rowid, even if the column is NOT NULL.
        if (
            at >= 0
            && ChangesRowIds
            && _connection.Scalar($"SELECT rowid FROM {Copy} WHERE {CopyColumn(at)} IS NULL") is { } id
        )
        {
            return SqlErrors.AlterColumnNullKey(DescribeRow(long.Parse(id, CultureInfo.InvariantCulture)));
        }

        if (
            at < 0
            || LossyConversion.TargetOf(ReadStored("type")[at], IsStrict(definition)) is not { } target
            || LossyConversion.Find(_connection, Copy, CopyColumn(at), target) is not { } loss
        )
        {
            return null;
        }

        string name = TableShape.Quoted(_columns[at]);
        return SqlErrors.AlterColumnLosesData(
            loss.Before,
            loss.After,
            DescribeRow(loss.RowId),
            $"UPDATE {_table} SET {name}=CAST({name} AS {target}) WHERE {LossyConversion.ConditionOf(name, target)}"
        );
    }

    /// <summary>Returns the statements that follow <see cref="RestoreRows"/>.</summary>
    /// <param name="definition">The new table's SQL.</param>
    internal List<string> Finish(ReadOnlySpan<byte> definition)
    {
        List<string> statements = [$"DROP TABLE {Copy}", .. _dependents];
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(definition);
        for (int at = 0; at < tokens.Count && _sequence is not null; at++)
        {
            if (tokens.Is(definition, at, "AUTOINCREMENT"u8))
            {
                statements.Add($"DELETE FROM main.sqlite_sequence WHERE name={_literal} AND seq<{_sequence}");
                statements.Add(
                    $"INSERT INTO main.sqlite_sequence(name, seq) SELECT {_literal}, {_sequence} WHERE NOT EXISTS "
                        + $"(SELECT 1 FROM main.sqlite_sequence WHERE name={_literal})"
                );
            }
        }

        return statements;
    }

    private static string CopyColumn(int at) => string.Create(CultureInfo.InvariantCulture, $"c{at}");

    // The table's options follow the last parenthesis (https://sqlite.org/lang_createtable.html).
    private static bool IsStrict(ReadOnlySpan<byte> definition)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(definition);
        for (int at = tokens.Count - 1; at >= 0 && tokens[at].Kind != SqlTokenKind.Close; at--)
        {
            if (tokens.Is(definition, at, "STRICT"u8))
            {
                return true;
            }
        }

        return false;
    }

    // Identifies a row of the copy by its rowid, or by its primary key if the table has no rowid.
    private string DescribeRow(long rowId)
    {
        string id = rowId.ToString(CultureInfo.InvariantCulture);
        if (_rowId is not null)
        {
            return $"the row with {_rowId}={id}";
        }

        List<string> keyPositions = ReadStored("pk");
        using SqliteStatement row = _connection.Prepare($"SELECT {CopyColumns} FROM {Copy} WHERE rowid={id}");
        row.StepOrThrow();
        string[] key =
        [
            .. Enumerable
                .Range(0, _columns.Count)
                .Where(at => keyPositions[at] is not "0")
                .Select(at => $"{_columns[at]}={LossyConversion.Show(row, at)}"),
        ];
        return key.Length == 0 ? "a row" : $"the row with {string.Join(", ", key)}";
    }

    private List<string> ReadStored(string attribute) =>
        Texts($"SELECT {attribute} FROM temp.pragma_table_xinfo({_literal}) WHERE hidden=0");

    private List<string> ReadKinds() =>
        Texts($"SELECT (pk>0) || (hidden>0) FROM temp.pragma_table_xinfo({_literal}) ORDER BY cid");

    private List<string> Texts(string sql) => TableShape.Column(_connection, sql);
}
