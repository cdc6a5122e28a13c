using System.Text;

namespace Graft.Sqlite.Tests;

public sealed class SqlDumpTests
{
    [Fact]
    public async Task A_dump_recreates_the_same_database()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync();
        SqlAnswer made = await first.ExecuteAsync(
            """
            CREATE TABLE plain(id INTEGER PRIMARY KEY, v);
            INSERT INTO plain(v) VALUES (NULL), (-9223372036854775807 - 1), (0.1), (1e300), (3.0), (9e999),
            """
                + """
                 (-9e999), ('it''s "so"' || char(10) || 'é'), (x'00ff'), (''), (x'');
                INSERT INTO plain(v) VALUES ('a' || char(0) || 'b'), (CAST(x'ff41' AS TEXT));
                CREATE TABLE "hidden ""row"" ids"(a, "order" TEXT DEFAULT 'x');
                INSERT INTO "hidden ""row"" ids"(rowid, a) VALUES (7, 1), (9, 2);
                CREATE TABLE keyed(a TEXT, b, PRIMARY KEY (b, a)) WITHOUT ROWID;
                INSERT INTO keyed VALUES ('x', 2), ('y', 1);
                CREATE TABLE downward(id INTEGER PRIMARY KEY DESC, a);
                INSERT INTO downward VALUES (5, 'five'), (4, 'four');
                CREATE TABLE computed(a, b AS (a + 1) STORED, c AS (a + 2), d);
                INSERT INTO computed(a, d) VALUES (1, 2);
                CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT, a REFERENCES plain(id));
                INSERT INTO counted(a) VALUES (1), (2);
                DELETE FROM counted WHERE id = 2;
                CREATE INDEX by_v ON plain(v);
                CREATE VIEW seen AS SELECT a FROM counted;
                CREATE TRIGGER copies AFTER INSERT ON keyed BEGIN INSERT INTO counted(a) VALUES (1); END;
                """
        );
        Assert.Null(made.FirstFailure);
        await using TestDatabase second = await TestDatabase.OpenAsync();

        SqlAnswer loaded = await second.ExecuteAsync(await DumpAsync(first));

        Assert.Null(loaded.FirstFailure);
        Assert.Equal(await first.DigestAsync(), await second.DigestAsync());
    }

    [Fact]
    public async Task VirtualTablesAreFilledThroughThemselvesAsync()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync();
        SqlAnswer made = await first.ExecuteAsync(
            """
            CREATE TABLE docs_content(id INTEGER PRIMARY KEY, body);
            INSERT INTO docs_content VALUES (3, 'green tea'), (8, 'black tea');
            CREATE VIRTUAL TABLE docs USING fts5(body, content='docs_content', content_rowid='id');
            INSERT INTO docs(rowid, body) SELECT id, body FROM docs_content;
            CREATE VIRTUAL TABLE own USING fts5(a, b UNINDEXED);
            INSERT INTO own(rowid, a, b) VALUES (40, 'hello world', 1);
            CREATE VIRTUAL TABLE words USING fts5vocab(own, row);
            CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1);
            INSERT INTO boxes VALUES (5, 1, 2);
            """
        );
        Assert.Null(made.FirstFailure);
        await using TestDatabase second = await TestDatabase.OpenAsync();

        SqlAnswer loaded = await second.ExecuteAsync(await DumpAsync(first));

        Assert.Null(loaded.FirstFailure);
        Assert.Equal("8", await second.RowsAsync("SELECT rowid FROM docs WHERE docs MATCH 'black'"));
        Assert.Equal("40|1", await second.RowsAsync("SELECT rowid, b FROM own WHERE own MATCH 'world'"));
        Assert.Equal("'hello'\n'world'", await second.RowsAsync("SELECT term FROM words"));
        Assert.Equal("5", await second.RowsAsync("SELECT id FROM boxes WHERE x0 <= 1.5 AND x1 >= 1.5"));
    }

    [Theory]
    [InlineData("fts5(a, content='')")]
    [InlineData("fts5(a, content='', contentless_delete=1)")]
    [InlineData("fts5(a, b UNINDEXED, content='', contentless_unindexed=1)")]
    [InlineData("fts5(a, content='', columnsize=0, detail=none)")]
    [InlineData("fts5(a, content=t)")]
    [InlineData("fts5(a, content=missing)")]
    [InlineData("fts5(a, locale=1)")]
    [InlineData("fts4(a, content='')")]
    [InlineData("fts4(a, content=t)")]
    [InlineData("fts4(a, compress=hex, uncompress=lower)")]
    public async Task A_dump_keeps_the_matches_of_an_index_whose_text_cannot_be_read_back(string module)
    {
        const string Search = "SELECT rowid FROM f WHERE f MATCH 'invoice' ORDER BY rowid";
        await using TestDatabase first = await TestDatabase.OpenAsync();
        SqlAnswer made = await first.ExecuteAsync(
            $"""
            CREATE TABLE t(a);
            INSERT INTO t VALUES ('invoice'), ('an invoice that is not indexed'), ('invoice due');
            CREATE VIRTUAL TABLE f USING {module};
            INSERT INTO f(rowid, a) VALUES (1, 'invoice'), (3, 'invoice due'), (4, 'receipt');
            """
        );
        Assert.Null(made.FirstFailure);
        await using TestDatabase executed = await TestDatabase.OpenAsync();
        await using TestDatabase restored = await TestDatabase.OpenAsync();
        string path = Path.Join(restored.Directory, "dump.db");

        string dump = await DumpAsync(first);
        SqlAnswer ran = await executed.ExecuteAsync(dump);
        DatabaseFile.Make(path, dump);
        byte[] file = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
        SqlAnswer loaded = await SnapshotTests.LoadAsync(restored, file);

        Assert.Null(ran.FirstFailure);
        Assert.Null(loaded.Refusal);
        Assert.Empty(first.LeftoverFiles);
        foreach (TestDatabase copy in new[] { executed, restored })
        {
            Assert.Null((await copy.ExecuteAsync("INSERT INTO f(rowid, a) VALUES (9, 'invoice')")).FirstFailure);
            Assert.Equal("1\n3\n9", await copy.RowsAsync(Search));
        }
    }

    [Fact]
    public async Task A_dump_of_a_contentless_index_alone_keeps_its_deletions()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync();
        await first.ExecuteAsync(
            "CREATE TABLE other(a); CREATE VIRTUAL TABLE f USING fts5(a, content='', contentless_delete=1); "
                + "INSERT INTO f(rowid, a) VALUES (1, 'word'), (2, 'word'), (3, 'word')"
        );
        await first.ExecuteAsync("DELETE FROM f WHERE rowid = 2");
        await using TestDatabase second = await TestDatabase.OpenAsync();

        await second.ExecuteAsync(await DumpAsync(first, "f"));
        await second.ExecuteAsync("DELETE FROM f WHERE rowid = 3");

        Assert.Equal("1", await second.RowsAsync("SELECT rowid FROM f('word')"));
    }

    [Fact]
    public async Task An_index_whose_content_table_was_dropped_breaks_no_backup_or_snapshot()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync();
        SqlAnswer made = await first.ExecuteAsync(
            """
            CREATE TABLE t(a, b);
            CREATE TABLE kept(a);
            INSERT INTO kept VALUES ('here');
            CREATE VIRTUAL TABLE unopened USING fts4(content=t);
            CREATE VIRTUAL TABLE unread USING fts5(a, content=t);
            DROP TABLE t;
            """
        );
        Assert.Null(made.FirstFailure);
        await using TestDatabase second = await TestDatabase.OpenAsync();
        await using TestDatabase third = await TestDatabase.OpenAsync();
        using var backup = new MemoryStream();

        await first.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        await third.RestoreAsync(await first.ImageAsync(), 1);
        Assert.Equal("'here'", await third.RowsAsync("SELECT a FROM kept"));
        Assert.Null((await SnapshotTests.LoadAsync(third, backup.ToArray())).Refusal);
        Assert.Equal("'here'", await third.RowsAsync("SELECT a FROM kept"));
        SqlAnswer loaded = await second.ExecuteAsync(await DumpAsync(first));

        Assert.Null(loaded.FirstFailure);
        Assert.Equal("'here'", await second.RowsAsync("SELECT a FROM kept"));
        Assert.Equal("2", await second.RowsAsync("SELECT count(*) FROM sqlite_master WHERE sql LIKE '%VIRTUAL%'"));
        string path = Path.Join(first.Directory, "backup");
        await File.WriteAllBytesAsync(path, backup.ToArray(), TestContext.Current.CancellationToken);
        using DatabaseFile file = DatabaseFile.Open(path);
        Assert.Null(file.FindFault());
        Assert.Equal([new("kept", 1), new("unopened", 0), new("unread", 0)], file.CountRows());
    }

    [Fact]
    public async Task A_dump_of_selected_tables_includes_their_indexes()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE a(x PRIMARY KEY) WITHOUT ROWID; CREATE TABLE b(x); CREATE INDEX of_a ON a(x); "
                + "CREATE INDEX of_b ON b(x); INSERT INTO a VALUES (1); INSERT INTO b VALUES (2)"
        );

        string text = await DumpAsync(database, "A");

        Assert.Equal(
            """
            PRAGMA defer_foreign_keys=ON;
            BEGIN TRANSACTION;
            CREATE TABLE a(x PRIMARY KEY) WITHOUT ROWID;
            INSERT INTO "a" VALUES(1);
            CREATE INDEX of_a ON a(x);
            COMMIT;

            """,
            text
        );
    }

    // Foreign key enforcement is a cluster setting, so the server interprets the first line as defer_foreign_keys.
    private static async Task<string> DumpAsync(TestDatabase database, params string[] tables)
    {
        using var text = new MemoryStream();
        await database.Machine.DumpAsync(text, tables, TestContext.Current.CancellationToken);
        return Encoding
            .UTF8.GetString(text.ToArray())
            .Replace("PRAGMA foreign_keys=OFF;", "PRAGMA defer_foreign_keys=ON;", StringComparison.Ordinal);
    }
}
