using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Randomized test: a dump loaded by plain SQLite and a file copy both have the original's content.</summary>
/// <remarks>
/// <c>GRAFT_DUMPS=10000 ./test --filter-class '*GeneratedDumpTests'</c> generates ten thousand databases. A failure
/// reports its seed.
/// </remarks>
public sealed class GeneratedDumpTests : IDisposable
{
    // Names that look like shadow tables, SQL keywords, and characters that terminate identifiers, strings or
    // statements.
    private static readonly string[] Names =
    [
        "notes",
        "notes_content",
        "notes_data",
        "notes_docsize",
        "notes_node",
        "notes_parent",
        "notes_segdir",
        "gifts",
        "gifts_content",
        "gifts_rowid",
        "housing",
        "vocabulary",
        "USING fts5",
        "it's",
        "od\"d",
        "größe",
        "a;b",
        "x -- y",
        "/* z",
        "select",
        "content",
        "log",
    ];

    private static readonly string[] Columns =
    [
        "a",
        "a INTEGER PRIMARY KEY",
        "a INTEGER PRIMARY KEY DESC",
        "a INTEGER PRIMARY KEY AUTOINCREMENT",
        "a TEXT PRIMARY KEY",
        "a REAL, rowid",
        "a, _rowid_ UNIQUE, rowid",
        "a INT, b AS (a || 'x')",
        "a, b AS (1) STORED, c DEFAULT 'it''s'",
        "\"a\"\"b\" NUMERIC, \"select\" TEXT -- the last\n",
        "a BLOB REFERENCES notes, \"größe\" REFERENCES \"log\"(a)",
    ];

    private static readonly string[] Modules =
    [
        "fts5(a)",
        "fts5(a, columnsize=0)",
        "fts5(content, title UNINDEXED)",
        "fts5(a, content='')",
        "fts5(a, content = 'notes')",
        "fts5(a, content=gifts_content)",
        "fts4(a, b)",
        "fts4(a, languageid=lid)",
        "fts4(a, matchinfo=fts3)",
        "fts4(a, content=\"notes\")",
        "fts4(content='log')",
        "fts3(a)",
        "rtree(id, a, b)",
        "rtree_i32(id, a, b, +note)",
        "fts5vocab(notes, row)",
        "fts4aux(gifts)",
    ];

    private readonly string _root = Directory.CreateTempSubdirectory("graft-dumps-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    [Trait("Tier", "All")]
    public void Dumps_and_copies_of_random_databases_preserve_the_content()
    {
        string dumps = Environment.GetEnvironmentVariable("GRAFT_DUMPS")
            ?? TestTier.Size(quick: "10", all: "20", soak: "50");
        ulong count = ulong.Parse(dumps, CultureInfo.InvariantCulture);
        int tables = 0;
        var failures = new List<string>();
        for (ulong seed = 1; seed <= count; seed++)
        {
            string made = Path.Join(_root, $"{seed}");
            if (!TryMake(made, new SeededRandom(seed)))
            {
                continue;
            }

            using var text = new StringWriter();
            try
            {
                using (DatabaseFile file = DatabaseFile.Open(made))
                {
                    file.Dump(text, []);
                    file.CopyTo($"{made}-copy");
                    tables += file.CountRows().Count;
                }

                DatabaseFile.Make($"{made}-dump", text.ToString());
                string[] expected = Contents(made);
                failures.AddRange(
                    Differences(expected, Contents($"{made}-copy")).Select(line => $"seed {seed}, copy: {line}")
                );
                failures.AddRange(
                    Differences(expected, Contents($"{made}-dump")).Select(line => $"seed {seed}, dump: {line}")
                );
            }
            catch (DatabaseFileException unread)
            {
                failures.Add($"seed {seed}: {unread.Message}");
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures.Take(20)));
        Assert.True(tables > (int)count * 3, "most of what is drawn should be something that SQLite takes");
    }

    // SQLite aborts a transaction that created an FTS4 index on an unreadable table.
    private static bool TryMake(string path, SeededRandom random)
    {
        try
        {
            Make(path, random);
            return true;
        }
        catch (SqliteException)
        {
            return false;
        }
    }

    // Statements that SQLite rejects are skipped.
    private static void Make(string path, SeededRandom random)
    {
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            vfs: null
        );
        connection.Execute("PRAGMA journal_mode=MEMORY; PRAGMA synchronous=OFF; BEGIN; CREATE TABLE log(a)");
        for (int i = 0; i < 40; i++)
        {
            string name = Draw(random, Names);
            if (IsOfAnother(connection, name))
            {
                continue;
            }

            string quoted = TableShape.Quoted(name);
            string sql = random.NextBelow(12) switch
            {
                0 or 1 =>
                    $"CREATE TABLE {quoted}({Draw(random, Columns)}){(random.Chance(200) ? " WITHOUT ROWID" : "")}",
                2 or 3 => $"CREATE VIRTUAL TABLE {quoted} USING {Draw(random, Modules)}",
                4 => $"CREATE INDEX {TableShape.Quoted($"i{i}")} ON "
                    + $"{quoted}(a){(random.Chance(500) ? " -- quick\n" : " /* quick")}",
                5 => $"CREATE VIEW {TableShape.Quoted($"{name} seen")} AS SELECT a FROM "
                    + $"log{(random.Chance(500) ? " -- all; of it" : "/* it's")}",
                6 => $"CREATE TRIGGER t{i} AFTER INSERT ON {quoted} BEGIN INSERT INTO log VALUES ('{i};'); END",
                7 when random.Chance(300) => $"ALTER TABLE {quoted} RENAME TO {TableShape.Quoted(Draw(random, Names))}",
                7 when random.Chance(300) => $"DROP TABLE {quoted}",
                7 when random.Chance(300) => "UPDATE sqlite_sequence SET seq=seq + 70",
                _ => "",
            };
            TryExecute(connection, sql);
            int rows = IsOfAnother(connection, name) ? 0 : 3;
            for (int row = 0; row < rows; row++)
            {
                TryExecute(
                    connection,
                    $"INSERT INTO {quoted}(rowid, a) VALUES ({random.NextBelow(50)}, {Value(random)})"
                );
                TryExecute(connection, $"INSERT INTO {quoted}(a) VALUES ({Value(random)})");
                TryExecute(connection, $"INSERT INTO {quoted} VALUES ({Value(random)}, {Value(random)})");
                TryExecute(connection, $"INSERT INTO {quoted} VALUES ({random.NextBelow(50)}, {row}, {row + 1.5})");
            }
        }

        connection.Execute($"PRAGMA user_version={random.NextBelow(3)}; COMMIT");
    }

    // Writing to or dropping a shadow table would corrupt the virtual table that owns it.
    private static bool IsOfAnother(SqliteConnection connection, string name) =>
        TableShape.Column(connection, "SELECT name FROM sqlite_master WHERE type='table'").Contains(name)
        && !DumpedTable.ReadAll(connection).Exists(table => RawText.Readable(table.Name) == name);

    private static bool TryExecute(SqliteConnection connection, string sql)
    {
        bool isDone = false;
        connection.Execute("SAVEPOINT one");
        try
        {
            connection.Execute(sql);
            isDone = true;
        }
        catch (SqliteException)
        {
            connection.Execute("ROLLBACK TO one");
        }

        connection.Execute("RELEASE one");
        return isDone;
    }

    private static string Draw(SeededRandom random, string[] from) => from[(int)random.NextBelow((ulong)from.Length)];

    private static string Value(SeededRandom random) =>
        random.NextBelow(8) switch
        {
            0 => "NULL",
            1 => ((long)(random.NextUInt64() >> 1) - (1L << 62)).ToString(CultureInfo.InvariantCulture),
            2 => $"{(random.NextUInt64() / 1e10).ToString("E16", CultureInfo.InvariantCulture)}",
            3 => Draw(random, ["0.0", "-0.0", "9e999", "-9e999", "3.0", "0.1", "1e300"]),
            4 => $"x'{random.NextUInt64():x16}'",
            5 => $"CAST(x'{random.NextUInt64():x16}' AS TEXT)",
            6 => Draw(
                random,
                ["''", "'12'", "'1.10'", "'it''s; -- \"so\"'", "char(10, 13, 0, 65)", "'größe'", "char(65279, 128512)"]
            ),
            _ => $"'word{random.NextBelow(9)} and more'",
        };

    private static IEnumerable<string> Differences(string[] expected, string[] found) =>
        expected
            .Except(found)
            .Select(static line => $"- {line}")
            .Concat(found.Except(expected).Select(static line => $"+ {line}"));

    // Shadow tables are compared by name only, because their content depends on write order. A search compares the
    // entries of full-text indexes. Virtual tables that cannot be opened are skipped.
    private static string[] Contents(string path)
    {
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );
        var lines = new List<string>(Rows(connection, "PRAGMA user_version"));
        List<DumpedTable> tables = DumpedTable.ReadAll(connection);
        foreach (
            string table in TableShape.Column(
                connection,
                "SELECT name FROM sqlite_master WHERE type='table' AND name<>'sqlite_sequence'"
            )
        )
        {
            bool isOwn = tables.Exists(one => RawText.Readable(one.Name) == table);
            if (IsOpened(connection, isOwn ? table : table[..table.LastIndexOf('_')]))
            {
                lines.Add($"table {table}");
                lines.AddRange(
                    isOwn
                        ? Rows(
                            connection,
                            "SELECT type, name, rtrim(sql, char(10) || ' */') FROM sqlite_master WHERE "
                                + $"tbl_name='{table.Replace("'", "''", StringComparison.Ordinal)}'"
                        )
                        : []
                );
            }
        }

        lines.AddRange(
            Rows(connection, "SELECT name, rtrim(sql, char(10) || ' */') FROM sqlite_master WHERE type='view'")
        );
        lines.AddRange(
            connection.Scalar("SELECT 1 FROM sqlite_master WHERE name='sqlite_sequence'") is null
                ? []
                : Rows(connection, "SELECT * FROM sqlite_sequence")
        );
        foreach (
            string table in tables
                .Select(static table => RawText.Readable(table.Name))
                .Where(table => IsOpened(connection, table))
        )
        {
            lines.AddRange(
                Rows(connection, $"SELECT * FROM {TableShape.Quoted(table)}").Select(row => $"{table}: {row}")
            );
            lines.AddRange(
                Rows(connection, $"SELECT rowid FROM {TableShape.Quoted(table)}")
                    .Select(row => $"{table}, rowid: {row}")
            );
            lines.AddRange(
                Rows(connection, $"SELECT rowid FROM {TableShape.Quoted(table)}('more')")
                    .Select(row => $"{table}, match: {row}")
            );
        }

        return [.. lines.Order(StringComparer.Ordinal)];
    }

    private static bool IsOpened(SqliteConnection connection, string table)
    {
        try
        {
            connection.Prepare($"SELECT * FROM {TableShape.Quoted(table)}").Dispose();
            return true;
        }
        catch (SqliteException)
        {
            return false;
        }
    }

    private static List<string> Rows(SqliteConnection connection, string query)
    {
        var rows = new List<string>();
        try
        {
            using SqliteStatement read = connection.Prepare(query);
            while (read.StepOrThrow())
            {
                rows.Add(
                    string.Join(
                        '|',
                        Enumerable
                            .Range(0, read.ColumnCount)
                            .Select(column =>
                                read.Type(column) == SqlValueKind.Real
                                    ? $"{BitConverter.DoubleToInt64Bits(read.Real(column)):x}"
                                    : $"{read.Type(column)} {Encoding.Latin1.GetString(read.Bytes(column))}"
                            )
                    )
                );
            }
        }
        catch (SqliteException unread) when (ResultCode.Primary(unread.Code) == ResultCode.Error)
        {
            rows.Add("can't be read");
        }

        return rows;
    }
}
