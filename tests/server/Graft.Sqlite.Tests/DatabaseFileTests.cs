using System.Buffers;
using System.Text;

namespace Graft.Sqlite.Tests;

public sealed class DatabaseFileTests : IDisposable
{
    private const string Everything =
        """
            CREATE TABLE child(id INTEGER PRIMARY KEY, of REFERENCES parent(id), twice AS (id * 2));
            CREATE TABLE parent(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE);
            CREATE TABLE "od""d"(a, b) ;
            CREATE TABLE pairs(k TEXT PRIMARY KEY, v) WITHOUT ROWID;
            CREATE VIRTUAL TABLE found USING fts5(title, content);
            CREATE VIRTUAL TABLE places USING rtree(id, low, high);
            INSERT INTO parent(name) VALUES ('it''s'), ('gone'), (char(10) || 'ü');
            DELETE FROM parent WHERE name = 'gone';
            INSERT INTO child(id, of) VALUES (7, 1);
            INSERT INTO "od""d" VALUES (1.0, x'00ff'), (9e999, NULL), (1e300, 'a' || char(0) || 'b'),
            """
        + """
             (9223372036854775807, '');
            INSERT INTO pairs VALUES ('k', 0.1);
            INSERT INTO found(rowid, title, content) VALUES (5, 'a title', 'some words');
            INSERT INTO places VALUES (1, 2.5, 3.5);
            CREATE INDEX by_of ON child(of);
            CREATE VIEW names AS SELECT name FROM parent;
            CREATE TRIGGER more AFTER INSERT ON parent BEGIN INSERT INTO pairs VALUES (new.name, 1); END;
            PRAGMA user_version=12;
            """;

    private readonly string _root = Directory.CreateTempSubdirectory("graft-file-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void A_dump_makes_a_database_that_dumps_the_same()
    {
        DatabaseFile.Make(PathOf("one"), Everything);
        string first = Dump("one");

        DatabaseFile.Make(PathOf("two"), first);

        Assert.Equal(first, Dump("two"));
        using DatabaseFile two = DatabaseFile.Open(PathOf("two"));
        Assert.Null(two.FindFault());
        Assert.Equal(
            [new("child", 1), new("found", 1), new("od\"d", 4), new("pairs", 1), new("parent", 2), new("places", 1)],
            two.CountRows()
        );
        Assert.Contains("user_version=12", first, StringComparison.Ordinal);
        Assert.True(
            first.IndexOf("CREATE TABLE parent", StringComparison.Ordinal)
                < first.IndexOf("CREATE TABLE child", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_cluster_accepts_a_dump_without_its_first_line()
    {
        DatabaseFile.Make(PathOf("one"), Everything);
        string dump = Dump("one");
        await using TestDatabase database = await TestDatabase.OpenAsync();

        SqlAnswer answer = Assert.Single(
            await database.ExecuteAsync(
                new SqlRequest([new SqlStatement(dump[(dump.IndexOf('\n', StringComparison.Ordinal) + 1)..])])
                {
                    AllOrNothing = true,
                }
            )
        );

        Assert.Null(answer.FirstFailure?.Message);
        Assert.Equal("3", await database.RowsAsync("SELECT seq FROM sqlite_sequence"));
        Assert.Equal("5", await database.RowsAsync("SELECT rowid FROM found('words')"));
    }

    [Fact]
    public void A_single_table_dump_includes_its_indexes_and_an_unknown_table_is_rejected()
    {
        DatabaseFile.Make(PathOf("one"), Everything);
        using DatabaseFile one = DatabaseFile.Open(PathOf("one"));
        using var output = new StringWriter();

        one.Dump(output, ["CHILD"]);

        Assert.Equal(
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE child(id INTEGER PRIMARY KEY, of REFERENCES "
                + "parent(id), twice AS (id * 2));\n"
                + "INSERT INTO \"child\"(\"id\",\"of\") VALUES(7,1);\nCREATE INDEX by_of ON child(of);\nCOMMIT;\n",
            output.ToString()
        );
        Assert.Contains(
            "no such table: 'none'",
            Assert.Throws<ArgumentException>(() => one.Dump(output, ["none"])).Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>Regression cases: each was omitted from a dump or produced a dump that SQLite could not read.</summary>
    [Theory]
    [InlineData(
        "CREATE VIRTUAL TABLE vocabulary USING fts5(a); INSERT INTO vocabulary VALUES ('word')",
        "SELECT a FROM vocabulary('word')",
        "word"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE gifts USING rtree(id, a, b); INSERT INTO gifts VALUES (3, 1, 2)",
        "SELECT id FROM gifts",
        "3"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE comments USING fts5(a); CREATE TABLE comments_parent(a); "
            + "INSERT INTO comments_parent VALUES (1)",
        "SELECT a FROM comments_parent",
        "1"
    )]
    [InlineData(
        "CREATE TABLE d_content(a); INSERT INTO d_content VALUES ('x'); "
            + "CREATE VIRTUAL TABLE d USING fts5(a, content=d_content)",
        "SELECT a FROM d_content",
        "x"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE f USING fts4(content, languageid=lid); INSERT INTO f(content, lid) VALUES ('word', 7)",
        "SELECT lid || content FROM f",
        "7word"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('word'); "
            + "CREATE VIRTUAL TABLE v USING fts5vocab(f, row)",
        "SELECT term FROM v",
        "word"
    )]
    [InlineData(
        "CREATE VIEW one AS SELECT 1 AS a -- the first\n; CREATE VIEW two AS SELECT 2 AS a /* the last",
        "SELECT one.a || two.a FROM one, two",
        "12"
    )]
    [InlineData(
        "CREATE TABLE t(a); CREATE INDEX i ON t(a) -- quick\n; CREATE VIEW v AS SELECT name FROM "
            + "pragma_index_list('t')",
        "SELECT name FROM v",
        "i"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE t USING fts4(a); INSERT INTO t VALUES ('word'); "
            + "CREATE VIRTUAL TABLE f USING fts5(a, content=t); INSERT INTO f(rowid, a) VALUES (1, 'word')",
        "SELECT rowid FROM f('word')",
        "1"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE f USING fts5(a); CREATE INDEX i ON f_content(c0)",
        "SELECT name FROM sqlite_master WHERE name='i'",
        "i"
    )]
    [InlineData(
        "CREATE TABLE t(a); INSERT INTO t VALUES (CAST(x'4DFC6C6C6572' AS TEXT))",
        "SELECT hex(a) || typeof(a) FROM t",
        "4DFC6C6C6572text"
    )]
    [InlineData("CREATE TABLE t(a); INSERT INTO t(rowid, a) VALUES (9, 1)", "SELECT rowid FROM t", "9")]
    [InlineData(
        "CREATE TABLE t(a); INSERT INTO t VALUES ('word'); CREATE VIEW w AS SELECT rowid, a FROM t; "
            + "CREATE VIRTUAL TABLE f USING fts5(a, content=w); INSERT INTO f(f) VALUES ('rebuild')",
        "SELECT rowid FROM f('word')",
        "1"
    )]
    public void A_dump_round_trips_the_content(string sql, string query, string expected)
    {
        DatabaseFile.Make(PathOf("one"), sql);

        DatabaseFile.Make(PathOf("two"), Dump("one"));

        Assert.Equal((expected, expected), (Ask("one", query), Ask("two", query)));
    }

    [Fact]
    public void Invalid_utf8_in_the_schema_is_kept_in_a_byte_dump_and_reported_in_a_text_dump()
    {
        const string Sql = "CREATE TABLE t(a DEFAULT 'M\u00fcller')";
        var text = new ArrayBufferWriter<byte>();
        using (
            SqliteConnection connection = SqliteConnection.Open(
                SqliteLibrary.Load(null),
                PathOf("one"),
                OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
                vfs: null
            )
        )
        {
            using (SqliteStatement create = RawText.Prepare(connection, Sql))
            {
                create.Run();
            }

            Assert.All(new SqlDump(connection, [], text).Write(), Assert.True);
        }

        Assert.Contains(Sql, Encoding.Latin1.GetString(text.WrittenSpan), StringComparison.Ordinal);
        using DatabaseFile one = DatabaseFile.Open(PathOf("one"));
        Assert.Contains("aren't valid UTF-8", Assert.Single(one.Dump(TextWriter.Null, [])), StringComparison.Ordinal);
    }

    [Fact]
    public void A_dump_writes_large_values_in_pieces_of_whole_characters()
    {
        string value = string.Concat(Enumerable.Repeat("€€''", 50_000));
        string insert = $"INSERT INTO \"t\" VALUES(1,'{value}',X'{new string('8', 400_000)}');";
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            PathOf("large"),
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            vfs: null
        );
        connection.Execute($"CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); {insert}");
        var piece = new ArrayBufferWriter<byte>();
        var dump = new StringBuilder();

        foreach (bool _ in new SqlDump(connection, [], piece).Write())
        {
            dump.Append(Encoding.UTF8.GetString(piece.WrittenSpan));
            piece.ResetWrittenCount();
        }

        Assert.Contains(insert, dump.ToString(), StringComparison.Ordinal);
        Assert.InRange(piece.Capacity, 0, 100_000);
    }

    [Fact]
    public void Corrupt_and_non_database_files_are_reported()
    {
        File.WriteAllText(PathOf("text"), new string('x', 5000));
        Assert.Contains(
            "not a database",
            Assert.Throws<DatabaseFileException>(() => DatabaseFile.Open(PathOf("text"))).Message,
            StringComparison.Ordinal
        );

        DatabaseFile.Make(
            PathOf("one"),
            "CREATE TABLE t(a); CREATE INDEX i ON t(a); INSERT INTO t VALUES ('aaaaaaaa')"
        );
        byte[] bytes = File.ReadAllBytes(PathOf("one"));
        bytes[^1] ^= 1;
        File.WriteAllBytes(PathOf("one"), bytes);
        using DatabaseFile one = DatabaseFile.Open(PathOf("one"));
        Assert.NotNull(one.FindFault());
    }

    // The NOCASE keys have more than the 100 faults that SQLite reports by default, and they precede the damaged row.
    [Theory]
    [InlineData("k", "", 1000, null)]
    [InlineData("k", "", 0, "row 1000 missing from index numbers")]
    [InlineData("id", "WITHOUT ROWID", 1000, null)]
    [InlineData("id", "WITHOUT ROWID", 0, "row 1000 missing from index numbers")]
    [InlineData("k", "WITHOUT ROWID", 1000, null)]
    public void An_unknown_collation_explains_only_faults_of_collated_keys(
        string key,
        string kind,
        int last,
        string? expected
    )
    {
        MakeReordered(key, kind, last);
        using DatabaseFile file = DatabaseFile.Open(PathOf("one"));

        Assert.Equal(expected, file.Check(lacksCollation: null, out string? undecided).Fault);
        Assert.NotNull(undecided);
    }

    // A node runs this check without its extensions. Versions of SQLite after 3.53.4 report the order as a fault.
    [Fact]
    public void The_quick_check_accepts_a_primary_key_in_another_order()
    {
        DatabaseFile.Make(
            PathOf("one"),
            "CREATE TABLE t(k COLLATE BINARY PRIMARY KEY) WITHOUT ROWID; INSERT INTO t VALUES ('a'), ('B'); "
                + "PRAGMA writable_schema=ON; UPDATE sqlite_master SET sql=replace(sql, 'BINARY', 'NOCASE')"
        );
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            PathOf("one"),
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );

        Assert.Contains(IntegrityCheck.Faults(connection).Faults, static fault => fault == $"{IndexRepair.InTable}t");
        Assert.Null(StoredDataCheck.Verdict(connection));
    }

    /// <summary>The input is read in blocks, which may end inside a character, a literal or a trigger.</summary>
    [Fact]
    public void A_long_text_is_run_statement_by_statement()
    {
        var text = new StringBuilder(
            "CREATE TABLE t(a); CREATE TABLE log(a);\nCREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO log "
                + "VALUES(1); INSERT INTO log VALUES(2); END;\n"
        );
        for (int i = 0; i < 400; i++)
        {
            text.Append("INSERT INTO t VALUES('").Append('ü', 900 + i).Append(";') -- ;\n;\n");
        }

        text.Append("INSERT INTO t VALUES('").Append('x', 1_500_000).Append("')");

        DatabaseFile.Make(PathOf("one"), text.ToString());

        Assert.Equal(
            $"401 {(400 * 901) + (399 * 200) + 1_500_000} 802",
            Ask("one", "SELECT count(*) || ' ' || sum(length(a)) || ' ' || (SELECT count(*) FROM log) FROM t")
        );
        text.Append(";\nSELECT '\0'");
        Assert.StartsWith(
            "line 804 contains a NUL byte,",
            Assert.Throws<DatabaseFileException>(() => DatabaseFile.Make(PathOf("two"), text.ToString())).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_truncated_script_is_rejected() =>
        Assert.Contains(
            "begins a transaction but never commits",
            Assert
                .Throws<DatabaseFileException>(() => DatabaseFile.Make(PathOf("one"), "BEGIN; CREATE TABLE t(a);"))
                .Message,
            StringComparison.Ordinal
        );

    private string? Ask(string name, string query)
    {
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            PathOf(name),
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );
        return connection.Scalar(query);
    }

    private string PathOf(string name) => Path.Join(_root, name);

    private string Dump(string name)
    {
        using DatabaseFile file = DatabaseFile.Open(PathOf(name));
        using var output = new StringWriter();
        Assert.Empty(file.Dump(output, []));
        return output.ToString();
    }

    // Sorts k as BINARY but declares it as NOCASE. The index numbers is damaged unless the last row's b is 1000.
    private void MakeReordered(string key, string kind, int last) =>
        DatabaseFile.Make(
            PathOf("one"),
            $"""
            CREATE TABLE t(id INTEGER, k TEXT COLLATE BINARY, a INTEGER, b INTEGER, PRIMARY KEY({key})) {kind};
            CREATE INDEX texts ON t(k);
            CREATE INDEX numbers ON t(a);
            WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 1000)
            INSERT INTO t SELECT n, iif(n % 2, 'a', 'B') || n, n, iif(n = 1000, {last}, n) FROM s;
            PRAGMA writable_schema=ON;
            UPDATE sqlite_master SET sql=replace(replace(sql, 'BINARY', 'NOCASE'), 't(a)', 't(b)');
            """
        );
}
