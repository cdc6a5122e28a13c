using System.Globalization;
using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Generates a schema and writes for <see cref="UndoPropertyTests"/>.</summary>
/// <remarks>Each row has a tag that never changes and is never reused. Only the model knows its meaning.</remarks>
internal sealed class UndoWorkload
{
    private static readonly string[] Values =
    [
        "NULL",
        "1",
        "1.0",
        "-7",
        "'a'",
        "'A'",
        "'it''s; é'",
        "''",
        "X'00FF'",
        "CAST(X'6100FF' AS TEXT)",
        "0.1+0.2",
        "1e308/3",
        "4.9e-324",
        "1.0/3e250",
        "9e999",
        "9223372036854775807",
    ];

    private static readonly string[] Actions = ["CASCADE", "CASCADE", "CASCADE", "SET NULL", "NO ACTION", "RESTRICT"];

    private readonly Random _random;
    private readonly UndoFiles _files;
    private int _tags;

    internal UndoWorkload(Random random, UndoFiles files, bool enforcesKeys)
    {
        (_random, _files) = (random, files);
        var schema = new StringBuilder("CREATE TABLE audit(what);");
        for (int count = random.Next(1, 5); Tables.Count < count; )
        {
            schema.Append(AddTable(enforcesKeys));
        }

        Assert.Null(Write(schema.ToString()));
        foreach (Table table in Tables)
        {
            for (int count = random.Next(1, 6); count > 0; count--)
            {
                Write(Insert(table, conflicts: false));
            }

            if (table.Parent == table)
            {
                Write($"UPDATE {table.Quoted} SET {Reference(table)} WHERE {Some()}");
            }
        }
    }

    internal enum KeyKind
    {
        RowId,
        Autoincrement,
        Hidden,
        Text,
        WithoutRowId,

        /// <summary>The parent's rowid.</summary>
        Shared,

        /// <summary>The parent's rowid and a number.</summary>
        Composite,
    }

    internal List<Table> Tables { get; } = [];

    internal StringBuilder Log { get; } = new();

    internal string? Write(string sql)
    {
        string? error = _files.TryWrite(Encoding.UTF8.GetBytes(sql));
        Log.Append(error is null ? $"{sql};\n" : "");
        return error;
    }

    internal string Delete() => $"DELETE FROM {Pick(Tables).Quoted} WHERE {Some()}";

    /// <summary>Inserts a row that takes no key or unique value of another row, other than a rowid.</summary>
    internal string Insert() => Insert(Pick(Tables.FindAll(static t => t.Kind < KeyKind.Shared)), conflicts: false);

    internal string Mistake() =>
        _random.Next(10) switch
        {
            < 4 => Delete(),
            < 7 => Update(),
            7 => $"{Update()}; {Delete()}",
            8 => $"{Update()}; {Update()}",
            _ => Tables[^1].HasIndex ? Delete() : $"DROP TABLE {Tables[^1].Quoted}",
        };

    internal string Later() =>
        _random.Next(10) switch
        {
            < 5 => Insert(Pick(Tables), conflicts: true),
            < 7 => Update(),
            < 9 => Delete(),
            _ => $"ALTER TABLE {Pick(Tables).Quoted} ADD COLUMN added{++_tags} DEFAULT 5",
        };

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    private bool OneIn(int count) => _random.Next(count) == 0;

    private string Some() =>
        Pick(["1", "1", $"tag%2={_random.Next(2)}", $"tag%3={_random.Next(3)}", $"tag>{_tags - 4}"]);

    private string AddTable(bool enforcesKeys)
    {
        string name = Pick(["t", "order ", "a\"b'ü"]) + Tables.Count;
        var kind = (KeyKind)Math.Max(0, _random.Next(-2, 7));
        Table? parent = Tables.Count > 0 && !OneIn(6) ? Pick(Tables) : null;
        if (kind >= KeyKind.Shared && (!enforcesKeys || parent?.Kind is not (KeyKind.RowId or KeyKind.Autoincrement)))
        {
            kind = KeyKind.RowId;
        }

        var table = new Table(name, kind) { HasIndex = kind == KeyKind.RowId && OneIn(6) };
        parent = table.Parent = parent ?? (OneIn(2) ? table : null);
        table.To =
            parent is null ? []
            : kind < KeyKind.Shared && (parent.Kind == KeyKind.Hidden || OneIn(4)) ? ["code"]
            : parent.Key;
        table.From = kind >= KeyKind.Shared ? ["id"] : [.. table.To.Select(static (_, at) => $"r{at}")];
        Tables.Add(table);
        List<string> parts =
        [
            kind switch
            {
                KeyKind.RowId or KeyKind.Shared => $"id INTEGER PRIMARY KEY{Pick(["", "", " ON CONFLICT REPLACE"])}",
                KeyKind.Autoincrement => "id INTEGER PRIMARY KEY AUTOINCREMENT",
                KeyKind.Text => "id TEXT COLLATE NOCASE PRIMARY KEY",
                KeyKind.WithoutRowId => "id INTEGER PRIMARY KEY",
                KeyKind.Composite => "id INT, n INT",
                _ => "filler",
            },
            $"tag INT, v {Pick(["", "TEXT COLLATE NOCASE", "REAL", "NUMERIC"])}, stamp",
            $"u INT {Pick(["", "UNIQUE", "NOT NULL UNIQUE", "UNIQUE ON CONFLICT REPLACE", "NOT NULL"])}, code TEXT",
            .. table.From.Except(["id"]),
            .. OneIn(4) ? [$"g AS (u*2) {Pick(["STORED", "VIRTUAL"])}"] : (string[])[],
            .. kind == KeyKind.Composite ? ["PRIMARY KEY (id,n)"] : (string[])[],
        ];
        var sql = new StringBuilder();
        if (parent is not null)
        {
            parts.Add(
                $"FOREIGN KEY ({string.Join(',', table.From)}) REFERENCES "
                    + $"{parent.Quoted}({string.Join(',', table.To)}) "
                    + $"ON DELETE {(kind >= KeyKind.Shared ? "CASCADE" : Pick(Actions))} ON UPDATE {Pick(Actions)} "
                    + Pick(["", "DEFERRABLE INITIALLY DEFERRED"])
            );
        }

        bool isWithoutRowId = kind == KeyKind.WithoutRowId || (kind == KeyKind.Composite && OneIn(2));
        string quoted = table.Quoted;
        int number = Tables.Count;
        sql.Append($"CREATE TABLE {quoted}({string.Join(',', parts)}){(isWithoutRowId ? " WITHOUT ROWID" : "")};");
        sql.Append(table.To is ["code"] ? $"CREATE UNIQUE INDEX code{number} ON {parent!.Quoted}(code);" : "");
        sql.Append(OneIn(4) ? $"CREATE UNIQUE INDEX i{number} ON {quoted}{Pick(["(u+1)", "(u) WHERE tag%2"])};" : "");
        foreach (string operation in ((string[])["INSERT", "UPDATE OF v", "DELETE"]).Where(_ => OneIn(4)))
        {
            sql.Append(
                    CultureInfo.InvariantCulture,
                    $"CREATE TRIGGER {operation[0]}{number}t AFTER {operation} ON {quoted} BEGIN "
                )
                .Append(
                    operation == "DELETE"
                        ? ""
                        : $"UPDATE {quoted} SET stamp=(SELECT count(*) FROM audit) WHERE tag=new.tag;"
                )
                .Append("INSERT INTO audit VALUES (1); END;");
        }

        if (table.HasIndex)
        {
            // REPLACE would delete rows without running the triggers.
            sql.Replace(" ON CONFLICT REPLACE", "");
            string add = $"INSERT INTO f{number}(rowid,code) VALUES (new.id,new.code);";
            string remove = $"INSERT INTO f{number}(f{number},rowid,code) VALUES ('delete',old.id,old.code);";
            sql.Append(
                    CultureInfo.InvariantCulture,
                    $"CREATE VIRTUAL TABLE f{number} USING fts5(code,content={quoted},content_rowid=id);"
                )
                .Append(
                    CultureInfo.InvariantCulture,
                    $"CREATE TRIGGER fi{number} AFTER INSERT ON {quoted} BEGIN {add} END;"
                )
                .Append(
                    CultureInfo.InvariantCulture,
                    $"CREATE TRIGGER fd{number} AFTER DELETE ON {quoted} BEGIN {remove} END;"
                )
                .Append(
                    CultureInfo.InvariantCulture,
                    $"CREATE TRIGGER fu{number} AFTER UPDATE OF code ON {quoted} BEGIN {remove}{add} END;"
                );
        }

        return sql.ToString();
    }

    private string[] ParentValues(Table table)
    {
        bool exists = _files.Query($"PRAGMA table_info({table.Parent!.Quoted})").Count > 0;
        List<string[]> rows = exists
            ? _files.Query($"SELECT {string.Join(',', table.To)} FROM {table.Parent.Quoted}", asLiterals: true)
            : [];
        return rows.Count > 0 ? Pick(rows) : [.. table.To.Select(static _ => "NULL")];
    }

    private string Reference(Table table) =>
        string.Join(',', table.From.Zip(ParentValues(table), static (column, value) => $"{column}={value}"));

    private string Insert(Table table, bool conflicts)
    {
        int tag = ++_tags;
        int number = conflicts && OneIn(3) ? _random.Next(1, tag) : tag;
        var values = new Dictionary<string, string>
        {
            ["tag"] = $"{tag}",
            ["v"] = Pick(Values),
            ["u"] = $"{number}",
            ["code"] = $"'c{tag}'",
        };
        if (table.Kind is KeyKind.Text or KeyKind.WithoutRowId or KeyKind.Composite)
        {
            values[table.Key[^1]] = table.Kind switch
            {
                KeyKind.Text => $"'k{number}'",
                KeyKind.Composite => $"{_random.Next(2)}",
                _ => $"{number}",
            };
        }

        foreach ((string column, string value) in table.From.Zip(table.Parent is null ? [] : ParentValues(table)))
        {
            values[column] = value == "NULL" && column == "id" ? "-1" : value;
        }

        return $"INSERT OR ABORT INTO {table.Quoted}({string.Join(',', values.Keys)}) VALUES "
            + $"({string.Join(',', values.Values)})";
    }

    private string Update()
    {
        Table table = Pick(Tables);
        string update = $"UPDATE OR ABORT {table.Quoted} SET";
        return _random.Next(6) switch
        {
            0 => $"{update} u=u+100; {update} u=u-100+{Pick([-1, 1])}",
            1 => $"{update} u=-u-100; {update} u={_random.Next(4, 12)}+u+100",
            2 => $"{update} code=code||'x' WHERE {Some()}",
            3 when table.Parent is not null && table.Kind < KeyKind.Shared =>
                $"{update} {Reference(table)} WHERE {Some()}",
            _ => $"{update} v={Pick(Values)} WHERE {Some()}",
        };
    }

    internal sealed class Table(string name, KeyKind kind)
    {
        internal string Name => name;

        internal string Quoted => TableShape.Quoted(name);

        internal KeyKind Kind => kind;

        internal string[] Key =>
            kind switch
            {
                KeyKind.Hidden => ["rowid"],
                KeyKind.Composite => ["id", "n"],
                _ => ["id"],
            };

        /// <summary>Whether the table is the external content of a full-text index.</summary>
        internal bool HasIndex { get; init; }

        internal Table? Parent { get; set; }

        internal string[] From { get; set; } = [];

        internal string[] To { get; set; } = [];
    }
}
