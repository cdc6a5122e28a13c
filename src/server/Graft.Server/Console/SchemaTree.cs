using System.Buffers;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The tables with their columns, keys, indexes and triggers, assembled from SQLite's schema queries. A schema can be
/// large, so the JSON is written directly from the result rows.
/// </summary>
internal sealed class SchemaTree
{
    private static readonly string[] QueryNames =
    [
        "tables",
        "SQL definitions",
        "table columns",
        "view columns",
        "foreign keys",
        "indexes",
        "virtual table columns",
    ];

    private readonly Dictionary<string, SchemaTable> _tables = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, SqlValue> _indexes = new(StringComparer.Ordinal);
    private readonly List<string> _missing = [];

    /// <param name="answer">The result of <see cref="Queries"/>, run without permission checks.</param>
    /// <param name="rights">
    /// Determines which tables are shown. A user who may read only certain tables gets their structure, as from
    /// <c>PRAGMA table_info</c>, but no SQL text, which could name other tables.
    /// </param>
    internal SchemaTree(SqlAnswer answer, AccountRights rights)
    {
        var found = new SqlResult?[QueryNames.Length];
        foreach (SqlResult result in answer.Results.Where(static result => result.Item >= 0))
        {
            found[result.Item] = result;
        }

        for (int item = 0; item < found.Length; item++)
        {
            if (found[item] is not SqlRows)
            {
                string? reason = ((found[item] as SqlFailure) ?? answer.Refusal)?.Message;
                _missing.Add(
                    rights.MayReadAll && reason is not null ? $"{QueryNames[item]}: {reason}" : QueryNames[item]
                );
            }
        }

        SchemaRows list = SchemaRows.All(found[0]);
        for (int row = 0; row < list.Count; row++)
        {
            var table = new SchemaTable(list[row]);
            if (rights.May(TableAccess.Read, table.Name))
            {
                _tables[table.Name] = table;
            }
        }

        if (rights.MayReadSchema)
        {
            AddTexts(SchemaRows.All(found[1]));
        }

        Add(found[2], static (table, rows) => table.Columns = rows);
        Add(found[3], static (table, rows) => table.Columns = rows);
        Add(found[6], static (table, rows) => table.Columns = rows);
        Add(found[4], static (table, rows) => table.Keys = rows);
        Add(found[5], static (table, rows) => table.Indexes = rows);
        using var hashed = new HashedBytes();
        WriteTables(new GoJson(hashed));
        Version = Convert.ToHexStringLower(hashed.End().AsSpan(0, 8));
    }

    /// <summary>
    /// The schema queries. Views and virtual tables are queried separately, because one that can't be opened fails the
    /// whole statement. The qualifier <c>temp.</c> keeps a user's table from hiding a pragma function.
    /// </summary>
    internal static IReadOnlyList<SqlStatement> Queries { get; } =
    [
        new(
            """
            SELECT name, type, wr, strict FROM temp.pragma_table_list
            WHERE schema = 'main' AND name NOT LIKE 'sqlite\_%' ESCAPE '\' AND substr(name, 1, 7) <> '_graft_'
            ORDER BY name
            """
        ),
        new("SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name"),
        new(Columns("m.type = 'table' AND m.rootpage > 0")),
        new(Columns("m.type = 'view'")),
        new(
            """
            SELECT m.name, f.id, f."table", f."from", f."to", f.on_update, f.on_delete
            FROM sqlite_schema m, temp.pragma_foreign_key_list(m.name) f WHERE m.type = 'table' ORDER BY 1, 2, f.seq
            """
        ),
        new(
            """
            SELECT m.name, l.name, l."unique", l.origin, l.partial, i.name
            FROM sqlite_schema m, temp.pragma_index_list(m.name) l, temp.pragma_index_xinfo(l.name) i
            WHERE m.type = 'table' AND i.key ORDER BY 1, 2, i.seqno
            """
        ),
        new(Columns("m.type = 'table' AND ifnull(m.rootpage, 0) = 0")),
    ];

    /// <summary>A hash that changes whenever the part of the schema that the caller may see changes.</summary>
    internal string Version { get; }

    internal IEnumerable<SchemaTable> Tables => _tables.Values;

    /// <summary>The database size, if requested.</summary>
    internal (long? Value, bool IsAsked) Bytes { get; set; }

    internal void Write(IBufferWriter<byte> output, bool isPretty)
    {
        var json = new GoJson(output, isPretty);
        json.BeginObject();
        Text(json, "version", Version);
        json.Name("tables");
        WriteTables(json);
        if (_missing.Count > 0)
        {
            json.Name("missing");
            json.BeginArray();
            _missing.ForEach(json.Text);
            json.EndArray();
        }

        if (Bytes.IsAsked)
        {
            Number(json, "bytes", Bytes.Value);
        }

        json.EndObject();
    }

    private static string Columns(string condition) =>
        $"""
            SELECT m.name, c.name, c.type, c."notnull", c.dflt_value, c.pk, c.hidden
            FROM sqlite_schema m, temp.pragma_table_xinfo(m.name) c WHERE {condition} ORDER BY 1, c.cid
            """;

    private void AddTexts(SchemaRows schema)
    {
        for (int row = 0; row < schema.Count; row++)
        {
            (SqlValue name, SqlValue sql) = (schema[row][1], schema[row][3]);
            string type = schema[row][0].Text;
            if (type == "index")
            {
                _indexes[name.Text] = sql;
            }
            else if (type == "trigger")
            {
                _tables.GetValueOrDefault(schema[row][2].Text)?.Triggers.Add((name, sql));
            }
            else if (_tables.TryGetValue(name.Text, out SchemaTable? table))
            {
                table.Sql = sql;
            }
        }
    }

    private void Add(SqlResult? result, Action<SchemaTable, SchemaRows> add)
    {
        foreach (SchemaRows rows in SchemaRows.All(result).By(0))
        {
            if (_tables.TryGetValue(rows[0][0].Text, out SchemaTable? table))
            {
                add(table, rows);
            }
        }
    }

    private void WriteTables(GoJson json)
    {
        json.BeginArray();
        foreach (SchemaTable table in _tables.Values)
        {
            json.BeginObject();
            Text(json, "name", table.Name);
            Text(json, "type", table.Type);
            Text(json, "sql", table.Sql);
            Flag(json, "without_rowid", table.HasNoRowId);
            Flag(json, "strict", table.IsStrict);
            WriteColumns(json, table.Columns);
            WriteKeys(json, table.Keys);
            WriteIndexes(json, table.Indexes);
            json.Name("triggers");
            json.BeginArray();
            foreach ((SqlValue name, SqlValue sql) in table.Triggers)
            {
                json.BeginObject();
                Text(json, "name", name);
                Text(json, "sql", sql);
                json.EndObject();
            }

            json.EndArray();
            Number(json, "rows", table.RowCount);
            Flag(json, "rows_exact", table.IsCounted);
            Number(json, "bytes", table.Bytes);
            json.EndObject();
        }

        json.EndArray();
    }

    private static void WriteColumns(GoJson json, SchemaRows columns)
    {
        json.Name("columns");
        json.BeginArray();
        for (int at = 0; at < columns.Count; at++)
        {
            ReadOnlySpan<SqlValue> row = columns[at];

            // 2 or 3 for a generated column (https://sqlite.org/pragma.html#pragma_table_xinfo).
            long hidden = row[6].Integer;
            json.BeginObject();
            Text(json, "name", row[1]);
            Text(json, "type", row[2]);
            Flag(json, "not_null", row[3].Integer != 0);
            Text(json, "default", row[4]);
            Number(json, "key", row[5].Integer);
            Flag(json, "hidden", hidden == 1);
            Flag(json, "generated", hidden > 1);
            json.EndObject();
        }

        json.EndArray();
    }

    private static void WriteKeys(GoJson json, SchemaRows keys)
    {
        json.Name("foreign_keys");
        json.BeginArray();
        foreach (SchemaRows key in keys.By(1))
        {
            json.BeginObject();
            WriteNames(json, "columns", key, 3);
            Text(json, "table", key[0][2]);

            // Null names mean that the key references the parent table's primary key.
            WriteNames(json, "to", key, 4);
            Text(json, "on_update", key[0][5]);
            Text(json, "on_delete", key[0][6]);
            json.EndObject();
        }

        json.EndArray();
    }

    private void WriteIndexes(GoJson json, SchemaRows indexes)
    {
        json.Name("indexes");
        json.BeginArray();
        foreach (SchemaRows index in indexes.By(1))
        {
            json.BeginObject();
            Text(json, "name", index[0][1]);
            Flag(json, "unique", index[0][2].Integer != 0);
            Text(json, "origin", index[0][3]);
            Flag(json, "partial", index[0][4].Integer != 0);
            WriteNames(json, "columns", index, 5);
            Text(json, "sql", _indexes.GetValueOrDefault(index[0][1].Text, SqlValue.Null));
            json.EndObject();
        }

        json.EndArray();
    }

    private static void WriteNames(GoJson json, string name, SchemaRows rows, int column)
    {
        json.Name(name);
        json.BeginArray();
        for (int at = 0; at < rows.Count; at++)
        {
            Text(json, rows[at][column]);
        }

        json.EndArray();
    }

    private static void Text(GoJson json, string name, string text)
    {
        json.Name(name);
        json.Text(text);
    }

    private static void Text(GoJson json, string name, SqlValue value)
    {
        json.Name(name);
        Text(json, value);
    }

    private static void Text(GoJson json, SqlValue value)
    {
        if (value.IsNull)
        {
            json.Null();
        }
        else
        {
            json.Text(value.Text);
        }
    }

    private static void Flag(GoJson json, string name, bool value)
    {
        json.Name(name);
        json.Boolean(value);
    }

    private static void Number(GoJson json, string name, long? value)
    {
        json.Name(name);
        if (value is { } number)
        {
            json.Number(number);
        }
        else
        {
            json.Null();
        }
    }
}
