namespace Graft.Sqlite.Tests;

/// <summary>SQL that existing SQLite applications use behaves the same in Graft.</summary>
[Trait("Tier", "All")]
public sealed class SqliteDialectTests
{
    private const string Documents =
        "CREATE VIRTUAL TABLE docs USING fts5(title, body); INSERT INTO docs VALUES ('one', 'the sea is calm'), "
        + "('two', 'a sea of sand'); CREATE TABLE note(a TEXT, found); INSERT INTO note VALUES ('x', 1)";

    private static readonly string[] Settings =
    [
        "auto_vacuum",
        "busy_timeout",
        "cache_size",
        "encoding",
        "journal_mode",
        "recursive_triggers",
        "synchronous",
        "temp_store",
    ];

    [Fact]
    public async Task Views_and_triggers_call_functions_of_full_text_indexes()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Effects,
            Documents,
            "CREATE VIEW hits AS SELECT highlight(docs, 1, '[', ']') AS line, snippet(docs, 1, '<', '>', '…', 2) AS "
                + "piece, bm25(docs) < 0 AS ranked FROM docs WHERE docs MATCH 'sea' ORDER BY rowid",
            "SELECT * FROM hits",
            "CREATE TRIGGER find AFTER INSERT ON note BEGIN UPDATE note SET found=(SELECT highlight(docs, 1, '*', "
                + "'*') FROM docs WHERE docs MATCH new.a) WHERE rowid=new.rowid; END",
            "INSERT INTO note(a) VALUES ('sand')",
            "SELECT found FROM note WHERE a='sand'",
            "CREATE VIRTUAL TABLE old USING fts4(body); INSERT INTO old VALUES ('the sea'); CREATE VIEW places AS "
                + "SELECT offsets(old), snippet(old, '[', ']'), length(matchinfo(old)) FROM old WHERE old MATCH 'sea'",
            "SELECT * FROM places"
        );
        Assert.Equal("'the [sea] is calm'|'the <sea>…'|1\n'a [sea] of sand'|'a <sea>…'|1", answers[2]);
        Assert.Equal("'a sea of *sand*'", answers[5]);
        Assert.Equal("'0 0 4 3'|'the [sea]'|20", answers[7]);
    }

    [Fact]
    public async Task A_view_can_read_pragma_table_info()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Effects,
            Documents,
            "CREATE VIEW shape AS SELECT m.name AS t, i.name AS c FROM sqlite_master m, pragma_table_info(m.name) i "
                + "WHERE m.name='note'",
            "SELECT * FROM shape"
        );
        Assert.Equal("'note'|'a'\n'note'|'found'", answers[2]);
    }

    [Fact]
    public async Task Queries_can_read_views_that_use_full_text_functions_or_pragmas()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Documents);
        await database.ExecuteAsync(
            "CREATE VIEW hits AS SELECT highlight(docs, 1, '[', ']') AS line FROM docs WHERE docs MATCH 'calm'; "
                + "CREATE VIEW shape AS SELECT name FROM pragma_table_info('note')"
        );
        Assert.Equal("'the sea is [calm]'", await database.RowsAsync("SELECT line FROM hits"));
        Assert.Equal("'a'\n'found'", await database.RowsAsync("SELECT name FROM shape"));
    }

    /// <summary>Reading a view is not expected to write. SQLite rejects that when the schema is untrusted.</summary>
    [Fact]
    public async Task A_function_that_writes_stays_refused_in_views_and_triggers()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(a); CREATE VIRTUAL TABLE old USING fts4(body); INSERT INTO old VALUES ('sea')"
        );
        await database.ExecuteAsync(
            "CREATE VIEW v AS SELECT optimize(old) FROM old; CREATE TABLE u(a); "
                + "CREATE TRIGGER r AFTER INSERT ON u BEGIN INSERT INTO t SELECT optimize(old) FROM old; END"
        );

        Assert.Contains(
            "unsafe use of optimize()",
            (await database.ExecuteAsync("INSERT INTO t SELECT * FROM v")).FirstFailure?.Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "unsafe use of optimize()",
            (await database.ExecuteAsync("INSERT INTO u VALUES (1)")).FirstFailure?.Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "unsafe use of load_extension()",
            (await database.ExecuteAsync("CREATE VIEW w AS SELECT load_extension('x'); INSERT INTO t SELECT * FROM w"))
                .FirstFailure
                ?.Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// An index stores only the text, without the JSON subtype. Where the subtype matters, SQLite must recompute the
    /// expression.
    /// </summary>
    [Theory]
    [InlineData("json_patch(j, '{\"b\":2}')")]
    [InlineData("json_set(j, '$.b', json('[2]'))")]
    [InlineData("json_remove(j, '$.c', '$.d', '$.e', '$.f', '$.g', '$.h', '$.i', '$.k')")]
    public async Task Json_from_an_expression_that_has_an_index_is_json(string expression)
    {
        string query = $"SELECT json_array({expression}) FROM t INDEXED BY i ORDER BY {expression}";
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Effects,
            $"CREATE TABLE t(j); INSERT INTO t VALUES ('{{\"a\":1}}'); CREATE INDEX i ON t({expression})",
            query
        );
        Assert.StartsWith("'[{\"a\":1", answers[1], StringComparison.Ordinal);

        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            $"CREATE TABLE t(j); INSERT INTO t VALUES ('{{\"a\":1}}'); CREATE INDEX i ON t({expression})"
        );
        Assert.Equal(answers[1], await database.RowsAsync(query));
    }

    [Theory]
    [InlineData("PRAGMA foreign_keys=ON")]
    [InlineData("PRAGMA busy_timeout=5000")]
    [InlineData("PRAGMA busy_timeout(5000)")]
    [InlineData("PRAGMA journal_mode = 'wal'")]
    [InlineData("PRAGMA main.journal_mode=MEMORY")]
    [InlineData("PRAGMA synchronous=NORMAL")]
    [InlineData("PRAGMA cache_size=-64000")]
    [InlineData("PRAGMA temp_store=MEMORY")]
    [InlineData("PRAGMA mmap_size=268435456")]
    [InlineData("PRAGMA locking_mode=EXCLUSIVE")]
    [InlineData("PRAGMA encoding='UTF-8'")]
    [InlineData("PRAGMA page_size=8192")]
    [InlineData("PRAGMA auto_vacuum=1")]
    [InlineData("PRAGMA recursive_triggers=OFF")]
    [InlineData("PRAGMA trusted_schema=OFF")]
    [InlineData("PRAGMA optimize")]
    [InlineData("PRAGMA wal_checkpoint(TRUNCATE)")]
    public async Task Settings_that_change_nothing_are_taken(string pragma)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        string settings = await SettingsAsync(database);

        Assert.Null((await database.ExecuteAsync($"{pragma}; INSERT INTO t VALUES (2)")).FirstFailure);
        Assert.Null((await database.QueryAsync(pragma)).FirstFailure);

        Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM t"));
        Assert.Equal(settings, await SettingsAsync(database));
    }

    /// <summary>SQLite returns this value, and applications check it.</summary>
    [Theory]
    [InlineData("PRAGMA journal_mode=WAL")]
    [InlineData("PRAGMA main.journal_mode = 'wal'")]
    [InlineData("PRAGMA journal_mode(wal)")]
    public async Task Setting_journal_mode_to_wal_returns_wal(string pragma)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a)");

        Assert.Equal("'wal'", await database.RowsAsync(pragma));
        Assert.Equal("'wal'", TestDatabase.Text(await database.ExecuteAsync(pragma)));
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.Equal("'wal'", transaction.Execute(pragma));
        transaction.Execute("INSERT INTO t VALUES (1)");
        Assert.Equal("", await transaction.CommitAsync());
    }

    /// <summary>
    /// Tools that rebuild a table rely on this: other schema objects keep referencing the old name instead of following
    /// the renamed table.
    /// </summary>
    [Fact]
    public async Task Legacy_alter_table_holds_for_the_rest_of_the_request()
    {
        const string Schema =
            "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE b(a REFERENCES a(id)); "
            + "CREATE VIEW v AS SELECT id FROM a";
        const string Renamed = "SELECT sql FROM sqlite_master WHERE name='v'";
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Effects,
            [
                TestDatabase.Request(Schema),
                TestDatabase.Request("PRAGMA legacy_alter_table=ON; ALTER TABLE a RENAME TO c"),
                TestDatabase.Request(Renamed),
                TestDatabase.Request("PRAGMA legacy_alter_table=ON; ALTER TABLE c RENAME TO a"),
                TestDatabase.Request("ALTER TABLE a RENAME TO d"),
                TestDatabase.Request(Renamed),
            ],
            likePlain: false
        );
        Assert.Equal("'CREATE VIEW v AS SELECT id FROM a'", answers[2]);
        Assert.Equal("'CREATE VIEW v AS SELECT id FROM \"d\"'", answers[5]);
    }

    /// <summary>Nodes plan from the statistics in the database, not from cached ones.</summary>
    [Fact]
    public async Task Statistics_can_be_dropped()
    {
        const string Rows = "SELECT a, b FROM t WHERE a > 10 AND b < 3 LIMIT 5";
        const string Count = "SELECT count(*) FROM sqlite_master WHERE name='sqlite_stat1'";
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Effects,
            "CREATE TABLE t(a, b); CREATE INDEX i ON t(a); CREATE INDEX j ON t(b); WITH n(i) AS (SELECT 1 UNION ALL "
                + "SELECT i+1 FROM n WHERE i < 200) INSERT INTO t SELECT i*7%200, i%4 FROM n",
            "ANALYZE",
            Rows,
            Count,
            "DROP TABLE sqlite_stat1",
            Rows,
            Count,
            $"ANALYZE; DROP TABLE sqlite_stat1; {Rows}",
            Rows,
            "ANALYZE",
            Count
        );
        Assert.Equal(["1", "0", "1"], [answers[3], answers[6], answers[10]]);

        await using TestDatabase old = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        Assert.Equal(
            ReleasedSqlErrors.First.DropStatistics,
            (await old.ExecuteAsync("CREATE TABLE t(a); ANALYZE; DROP TABLE sqlite_stat1")).FirstFailure?.Message
        );
    }

    private static async Task<string> SettingsAsync(TestDatabase database)
    {
        SqlAnswer answer = await database.ExecuteAsync(
            string.Join("; ", Settings.Select(static name => $"PRAGMA {name}"))
        );
        Assert.Null(answer.FirstFailure);
        return TestDatabase.Text(answer);
    }
}
