namespace Graft.Sqlite.Tests;

/// <summary>Tests temporary tables, views and triggers, which last for one request or transaction.</summary>
public sealed class TemporaryObjectTests
{
    private const string Schema =
        "CREATE TABLE author(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT); "
        + "CREATE TABLE book(author REFERENCES author ON DELETE CASCADE); CREATE VIRTUAL TABLE f USING fts4(x); "
        + "INSERT INTO author VALUES (1, 'ann'), (2, NULL); INSERT INTO book VALUES (1)";

    private const string Authors = "1|'ann'\n2|NULL";
    private const string Copy = "CREATE TEMPORARY TABLE __temp__author AS SELECT id, name FROM author";

    [Fact]
    public async Task Temporary_objects_work_within_their_request()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync(
            "CREATE TEMP TABLE log(id, n CHECK (n > 0)); CREATE INDEX temp.i ON log(id); "
                + "CREATE TEMP VIEW total AS SELECT sum(n) FROM log; "
                + "CREATE TEMP TRIGGER r AFTER INSERT ON author BEGIN INSERT INTO log VALUES (new.id, 5); END; "
                + "INSERT INTO author(name) VALUES ('c'), ('d'); ALTER TABLE log ADD COLUMN z; SELECT * FROM total"
        );

        Assert.Null(answer.FirstFailure);
        Assert.Equal("10", TestDatabase.Text(answer.Results[^1]));
        Assert.Equal("changed 1 last 5", await RunAsync(database, "INSERT INTO author(name) VALUES ('e')"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT 1")]
    [InlineData("SELECT nosuch")]
    [InlineData("INSERT OR ROLLBACK INTO author VALUES (1, 'again')")]
    [InlineData("BEGIN")]
    [InlineData("SELECT length(hex(zeroblob(20000)))")]
    [InlineData("ANALYZE temp")]
    public async Task Nothing_temporary_reaches_the_next_request(string last)
    {
        await using TestDatabase database = await OpenAsync();

        await database.ExecuteAsync(
            "CREATE TEMP TABLE x(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO x VALUES (7); "
                + $"CREATE TRIGGER temp.r AFTER INSERT ON book BEGIN SELECT RAISE(ABORT, 'leaked'); END; {last}"
        );

        Assert.Equal(
            "0\n'author'|2\nchanged 1 last 2",
            await RunAsync(
                database,
                "SELECT count(*) FROM sqlite_temp_master; SELECT * FROM sqlite_sequence; INSERT INTO book VALUES (2)"
            )
        );
    }

    [Fact]
    public async Task Doctrines_rebuild_works_in_a_request_and_in_a_transaction()
    {
        await using TestDatabase database = await OpenAsync();

        Assert.Null((await database.ExecuteAsync(Request(Rebuild("name VARCHAR(9)"))))[0].FirstFailure);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.All(Rebuild("name CLOB"), sql =>
            Assert.StartsWith("changed", transaction.Execute(sql), StringComparison.Ordinal)
        );
        Assert.Equal("", await transaction.CommitAsync());

        Assert.Equal(Authors, await database.RowsAsync("SELECT * FROM author"));
        Assert.Equal(
            "'CLOB'|1",
            await database.RowsAsync("SELECT type, author FROM pragma_table_info('author'), book WHERE cid=1")
        );
        Assert.Equal("0", await RunAsync(database, "SELECT count(*) FROM sqlite_temp_master"));
    }

    [Theory]
    [InlineData(Copy, "name NOT NULL", "NOT NULL constraint failed")]
    [InlineData("CREATE TEMP TABLE __temp__author AS SELECT id, typo FROM author", "name", "no such column: typo")]
    public async Task A_failed_step_of_a_rebuild_rolls_back_the_request(string copy, string column, string error)
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = (await database.ExecuteAsync(Request([copy, .. Rebuild(column)[1..]])))[0];

        Assert.StartsWith(error, answer.Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal(Authors, await database.RowsAsync("SELECT * FROM author"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(Copy)]
    [InlineData($"{Copy}; CREATE INDEX i ON __temp__author(id); DROP TABLE author")]
    [InlineData($"{Copy}; UPDATE OR IGNORE __temp__author SET id=id; DELETE FROM temp.__temp__author WHERE id=2")]
    [InlineData($"{Copy}; SELECT * FROM __temp__author; DROP TABLE __temp__author; {Copy}")]
    [InlineData("CREATE TEMP TABLE __temp__author(id, name); INSERT INTO temp.__temp__author SELECT * FROM author")]
    [InlineData("CREATE TEMP TABLE a AS SELECT * FROM author; CREATE TABLE temp.__temp__author AS SELECT * FROM a")]
    public async Task A_copy_that_would_be_lost_unused_is_rejected(string sql)
    {
        await using TestDatabase database = await OpenAsync();
        string error = SqlErrors.UnusedTemporaryCopy("__temp__author");

        Assert.StartsWith(error, (await database.ExecuteAsync(sql)).Refusal?.Message, StringComparison.Ordinal);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(sql);
        Assert.True(transaction.Run.NeedsCommit);
        Assert.Equal(error, transaction.Run.WhyNotCommit()?.Message);
        transaction.Execute("DROP TABLE __temp__author");
        Assert.Null(transaction.Run.WhyNotCommit());

        Assert.Equal(Authors, await database.RowsAsync("SELECT * FROM author"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE TEMP VIEW v AS SELECT * FROM c; INSERT INTO c SELECT id FROM author; SELECT * FROM v")]
    [InlineData("CREATE TEMP VIEW v AS SELECT * FROM d; CREATE TEMP TABLE d AS SELECT * FROM author; SELECT * FROM v")]
    [InlineData(
        "CREATE TEMP TRIGGER r AFTER DELETE ON book BEGIN INSERT INTO f SELECT id FROM c; END; "
            + "INSERT INTO c SELECT id FROM author; DELETE FROM book"
    )]
    [InlineData(
        "INSERT INTO c SELECT id FROM author; CREATE TEMP TABLE n AS VALUES (0); "
            + "UPDATE n SET column1=c.id FROM c; SELECT * FROM n"
    )]
    [InlineData("INSERT INTO c SELECT id FROM author RETURNING id")]
    [InlineData("INSERT INTO c SELECT id FROM author; DELETE FROM c RETURNING id")]
    [InlineData("INSERT INTO c SELECT id FROM author; SELECT * FROM c; INSERT INTO c SELECT author FROM book")]
    public async Task A_copy_that_is_read_is_accepted(string sql)
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync($"CREATE TEMP TABLE c(id); {sql}");

        Assert.Null(answer.Refusal ?? answer.FirstFailure);
    }

    [Fact]
    public async Task A_later_request_learns_the_lifetime_and_changes_nothing()
    {
        await using TestDatabase database = await OpenAsync();
        Assert.Null((await database.ExecuteAsync($"{Copy}; SELECT count(*) FROM __temp__author")).FirstFailure);
        string error = SqlErrors.ExpiredTemporaryTable("no such table: __temp__author");

        SqlAnswer write = (await database.ExecuteAsync(Request(Rebuild("name")[1..])))[0];

        Assert.StartsWith(error, write.Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal($"error 1: {error}", await database.RowsAsync("SELECT * FROM __temp__author"));
        Assert.Equal("error 1: no such table: other", await RunAsync(database, "SELECT * FROM other"));
        Assert.Equal(Authors, await database.RowsAsync("SELECT * FROM author"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE TEMP TABLE _graft_setting(name, value)", "reserved")]
    [InlineData("CREATE TEMP VIEW _GRAFT_row AS SELECT 1", "reserved")]
    [InlineData("CREATE TABLE temp.pragma_foreign_key_list(a)", "reserved")]
    [InlineData("CREATE TEMP TABLE x(a); ALTER TABLE x RENAME TO \"_graft_setting\"", "reserved")]
    [InlineData("CREATE TEMP TABLE x(a); ALTER TABLE temp.x RENAME TO pragma_table_xinfo;", "reserved")]
    [InlineData("CREATE TEMP TRIGGER r AFTER INSERT ON _graft_setting BEGIN SELECT 1; END", "reserved")]
    [InlineData("CREATE TRIGGER temp.r AFTER DELETE ON main._graft_load BEGIN SELECT 1; END", "reserved")]
    [InlineData(
        "CREATE TEMP TRIGGER r AFTER INSERT ON book BEGIN DELETE FROM _graft_setting; END; INSERT INTO book VALUES (1)",
        "reserved"
    )]
    [InlineData("CREATE TEMP TABLE x AS SELECT * FROM _graft_setting", "reserved")]
    [InlineData(
        "CREATE TEMP TABLE x(offset INTEGER PRIMARY KEY, bytes BLOB NOT NULL); INSERT INTO x SELECT * FROM _graft_load",
        "reserved"
    )]
    [InlineData(
        "CREATE TEMP VIEW v AS SELECT 1 FROM (SELECT 'a' AS name) NATURAL JOIN _graft_setting; SELECT * FROM v",
        "reserved"
    )]
    [InlineData("CREATE TEMP TRIGGER r AFTER INSERT ON f_segdir BEGIN SELECT 1; END", "shadow table")]
    [InlineData("CREATE TEMP TABLE f(f)", "name of a virtual table")]
    [InlineData("CREATE TEMP TABLE g_data(a); CREATE VIRTUAL TABLE g USING fts5(a)", "name of a virtual table")]
    [InlineData("CREATE VIRTUAL TABLE temp.g USING fts5(a)", "can't be temporary")]
    [InlineData(
        "CREATE TEMP TABLE x(a, b DEFAULT (fts3_tokenizer('simple'))); INSERT INTO x(a) VALUES (1)",
        "can't be written"
    )]
    [InlineData("PRAGMA foreign_keys=OFF; CREATE TEMP TABLE book(a); INSERT INTO main.book VALUES (9)", "FOREIGN KEY")]
    public async Task A_temporary_object_cannot_get_around_a_check(string sql, string error)
    {
        await using TestDatabase database = await OpenAsync();
        UInt128 before = await database.DigestAsync();

        SqlAnswer answer = await database.ExecuteAsync(sql);

        Assert.Contains(error, answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
    }

    [Fact]
    public async Task A_temporary_table_hides_a_stored_one_as_in_SQLite()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );

        transaction.Execute("CREATE TEMP TABLE author(id INTEGER PRIMARY KEY, other, third)");
        Assert.Equal("changed 1 last 1", transaction.Execute("INSERT INTO author VALUES (NULL, 'a', 'b')"));
        Assert.False(transaction.Run.HasWritten);
        transaction.Execute("INSERT INTO main.author(name) SELECT other FROM author; DROP TABLE author");

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal($"{Authors}\n3|'a'", await database.RowsAsync("SELECT * FROM author"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE TEMP TABLE Book(a)", "DROP TABLE book")]
    [InlineData("CREATE TEMP VIEW book AS SELECT 1", "DROP VIEW book")]
    [InlineData("CREATE TEMP TABLE x(a); ALTER TABLE x RENAME TO book", "DROP TABLE book")]
    public async Task A_temporary_object_cannot_expire_while_it_hides_a_stored_one(string sql, string drop)
    {
        await using TestDatabase database = await OpenAsync();
        string error = SqlErrors.TemporaryHidesStored("book");

        Assert.StartsWith(error, (await database.ExecuteAsync(sql)).Refusal?.Message, StringComparison.Ordinal);
        Assert.NotNull((await database.ExecuteAsync($"{sql}; SELECT nosuch")).Refusal);
        Assert.Null((await database.ExecuteAsync($"{sql}; {drop}")).FirstFailure);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(sql);
        Assert.True(transaction.Run.NeedsCommit);
        Assert.Equal(error, transaction.Run.WhyNotCommit()?.Message);
        transaction.Execute(drop);
        Assert.False(transaction.Run.NeedsCommit);

        Assert.Equal("1", await database.RowsAsync("SELECT * FROM book"));
    }

    [Fact]
    public async Task A_commit_conflicts_if_a_read_through_a_temporary_table_has_changed()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(Copy);
        transaction.Execute("SELECT name FROM __temp__author; DELETE FROM book");

        await database.ExecuteAsync("UPDATE author SET name='new'");

        Assert.StartsWith("517: conflict", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("0", await RunAsync(database, "SELECT count(*) FROM sqlite_temp_master"));
    }

    [Fact]
    public async Task Temporary_tables_are_limited_by_the_nodes_space_for_temporary_files()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                TemporaryBytesMax = 1 << 20,
            }
        );
        await database.ExecuteAsync(Schema);
        static string Fill(int rows) =>
            "CREATE TEMP TABLE x(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE "
            + $"i<{rows}) INSERT INTO x SELECT zeroblob(3000) FROM n; DELETE FROM book";

        string? error = (await database.ExecuteItemsAsync(Fill(3000))).Refusal?.Message;

        Assert.Contains("temporary tables are limited", error, StringComparison.Ordinal);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM book"));
        Assert.Null((await database.ExecuteAsync(Fill(100))).FirstFailure);
    }

    internal static string[] Rebuild(string column) =>
        [
            Copy,
            "DROP TABLE author",
            $"CREATE TABLE author(id INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, {column})",
            "INSERT INTO author(id, name) SELECT id, name FROM __temp__author",
            "DROP TABLE __temp__author",
        ];

    internal static SqlRequest Request(string[] statements) =>
        new([.. statements.Select(static sql => new SqlStatement(sql))]);

    internal static async Task<TestDatabase> OpenAsync(ReplicationMode mode = ReplicationMode.Effects)
    {
        TestDatabase database = await TestDatabase.OpenAsync(mode);
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
        return database;
    }

    private static async Task<string> RunAsync(TestDatabase database, string sql) =>
        TestDatabase.Text(await database.ExecuteAsync(sql));
}
