using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests that a connection behaves like a SQLite connection outside a transaction.</summary>
public sealed class SqlConnectionTests : IAsyncLifetime
{
    private SqliteServer _server = null!;
    private ISqlConnection _connection = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _server = await SqliteServer.StartAsync();
        _connection = Open(_server);
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Statements_run_one_by_one_up_to_the_first_error()
    {
        Assert.Equal(
            "ok 1 error",
            await RunAsync(
                "CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES(1)",
                "INSERT INTO t VALUES(1)",
                "DROP TABLE t"
            )
        );

        Assert.Equal("[1]", await RunAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task The_last_rowid_and_the_number_of_changes_are_those_of_the_connection()
    {
        await RunAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, parent)", "INSERT INTO t(id) VALUES(41)");

        Assert.Equal("[42]", await RunAsync("INSERT INTO t(parent) VALUES(last_insert_rowid()) RETURNING id"));
        Assert.Equal("[42]", await RunAsync("SELECT last_insert_rowid()"));
        Assert.Equal("[41]", await RunAsync("SELECT parent FROM t WHERE id=last_insert_rowid() AND 'changes()'<>1"));
        Assert.Equal("2", await RunAsync("UPDATE t SET parent=0"));
        Assert.Equal("[2|42]", await RunAsync("SELECT changes(), last_insert_rowid()"));
        SqlAnswer named = await _connection.ExecuteAsync([new SqlStatement("SELECT Changes()")], Cancellation);
        Assert.Equal("Changes()", Assert.IsType<SqlRows>(Assert.Single(named.Results)).Columns[0].Name);
        await using ISqlConnection other = Open(_server);
        Assert.Equal(
            "[0]",
            Text(await other.ExecuteAsync([new SqlStatement("SELECT last_insert_rowid()")], Cancellation))
        );
    }

    /// <summary>
    /// Each string is one client request. The stored values must match those of a single SQLite connection.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "[7]",
        "INSERT INTO parent VALUES (7)",
        "BEGIN; UPDATE stats SET n=n+1; INSERT INTO child VALUES (last_insert_rowid()); COMMIT"
    )]
    [InlineData(
        "[8]",
        "INSERT INTO parent VALUES (8); UPDATE stats SET n=1;" + "INSERT INTO child VALUES (last_insert_rowid())"
    )]
    [InlineData("[7]", "INSERT INTO parent VALUES (7)", "BEGIN", "INSERT INTO child SELECT last_insert_rowid()")]
    [InlineData(
        "[7,1]",
        "INSERT INTO parent VALUES (7)",
        "INSERT INTO child VALUES (last_insert_rowid()), (last_insert_rowid())"
    )]
    [InlineData("[7,1,2]", "INSERT INTO parent VALUES (7)", "INSERT INTO child SELECT last_insert_rowid() FROM stats")]
    [InlineData("[7]", "INSERT INTO parent VALUES (7)", "UPDATE stats SET n=0", "INSERT INTO noted VALUES (1)")]
    [InlineData("[3]", "UPDATE stats SET n=0", "PRAGMA foreign_keys=OFF", "INSERT INTO child VALUES (changes())")]
    [InlineData("[3]", "UPDATE stats SET n=0", "BEGIN", "SELECT 1", "INSERT INTO child VALUES (changes())", "COMMIT")]
    [InlineData("[0]", "UPDATE stats SET n=0", "DELETE FROM stats WHERE 0; INSERT INTO child VALUES (changes())")]
    [InlineData("[0]", "INSERT INTO parent VALUES (7), (0)", "INSERT INTO child VALUES (last_insert_rowid())")]
    public async Task Connection_state_functions_store_the_same_values_as_SQLite(string expected, params string[] texts)
    {
        await RunAsync(
            "CREATE TABLE parent(id INTEGER PRIMARY KEY); CREATE TABLE stats(n); CREATE TABLE child(parent);"
                + "CREATE TABLE noted(n); INSERT INTO stats VALUES (0), (0), (0); "
                + "CREATE TRIGGER notes BEFORE INSERT ON "
                + "noted BEGIN INSERT INTO child VALUES (last_insert_rowid()); END"
        );

        foreach (string text in texts)
        {
            Assert.DoesNotContain("error", await RunAsync(text), StringComparison.Ordinal);
        }

        Assert.Equal(expected, await RunAsync("SELECT parent FROM child"));
    }

    [Fact]
    public async Task A_view_sees_the_last_rowid_of_the_connection()
    {
        await RunAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY); CREATE VIEW last AS SELECT last_insert_rowid() AS id",
            "INSERT INTO t VALUES (7)"
        );

        Assert.Equal("[7]", await RunAsync("SELECT id FROM last"));
        await using ISqlConnection other = Open(_server);
        Assert.Equal("[0]", Text(await other.ExecuteAsync([new SqlStatement("SELECT id FROM last")], Cancellation)));
    }

    [Fact]
    public async Task Total_changes_is_exact_or_rejected()
    {
        await RunAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1), (2)");

        SqlAnswer answer = await _connection.ExecuteAsync(
            [new SqlStatement("INSERT INTO t VALUES ('total_changes()' || total_changes())")],
            Cancellation
        );

        Assert.Contains(
            "total_changes()2",
            answer.FirstFailure?.Message ?? await RunAsync("SELECT max(a) FROM t"),
            StringComparison.Ordinal
        );
        Assert.Equal("1", await RunAsync("INSERT INTO t VALUES ('total_changes()')"));
    }

    [Fact]
    public async Task A_migration_can_rebuild_a_table_with_foreign_keys_off()
    {
        await RunAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p(id) ON DELETE CASCADE);"
                + "INSERT INTO p VALUES(1); INSERT INTO c VALUES(1)"
        );

        Assert.Equal("ok", await RunAsync("-- Redefine\nPRAGMA foreign_keys=OFF"));
        Assert.Equal("[0]", await RunAsync("PRAGMA foreign_keys"));
        await RunAsync(
            "CREATE TABLE q(id INTEGER PRIMARY KEY, n); INSERT INTO q(id) SELECT id FROM p; DROP TABLE p; ALTER TABLE "
                + "q RENAME TO p; PRAGMA foreign_keys=ON;"
        );

        Assert.Equal("[1]", await RunAsync("SELECT count(*) FROM c"));
        Assert.Equal("[1]", await RunAsync("PRAGMA foreign_keys"));
        Assert.Equal("error", await RunAsync("INSERT INTO c VALUES(2)"));
    }

    [Fact]
    public async Task Statements_that_run_as_one_take_effect_together_or_not_at_all()
    {
        await RunAsync("CREATE TABLE t(a UNIQUE)");

        Assert.Equal(
            "1 error",
            Text(
                await _connection.ExecuteAsOneAsync(
                    [new("INSERT INTO t VALUES(1)"), new("INSERT INTO t VALUES(1)")],
                    TransactionMode.Deferred,
                    Cancellation
                )
            )
        );
        Assert.Equal("[0]", await RunAsync("SELECT count(*) FROM t"));
        Assert.Equal(
            "1 [1]",
            Text(
                await _connection.ExecuteAsOneAsync(
                    [new("INSERT INTO t VALUES(1)"), new("SELECT count(*) FROM t")],
                    TransactionMode.Deferred,
                    Cancellation
                )
            )
        );
    }

    [Fact]
    public async Task A_failed_script_reports_the_rollback_of_the_statements_that_it_held()
    {
        const string Script =
            "CREATE TEMP TABLE big AS SELECT printf('%.900000c', 'x') FROM t; DELETE FROM t; BEGIN; SELECT missing";
        await RunAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1), (2), (3)");

        SqlAnswer answer = await _connection.ExecuteAsync([new SqlStatement(Script)], Cancellation);

        Assert.EndsWith(SqlConnection.HeldRolledBack, answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal("error", await RunAsync("COMMIT"));
        Assert.Equal("[3]", await RunAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Temporary_objects_are_charged_until_they_are_dropped_or_their_connection_closes()
    {
        const string Fill = "CREATE TEMP TABLE big AS SELECT zeroblob(5000)";
        var budget = new MemoryBudget(4000);
        await RunAsync("CREATE TABLE t(a)");
        await using LibsqlConnection second = OpenCharged();
        await using (LibsqlConnection first = OpenCharged())
        {
            Assert.Null(await FindErrorAsync(first, Fill));
            Assert.Equal(ResultCode.Busy, await FindErrorAsync(first, "INSERT INTO big VALUES (1)"));
            Assert.Equal(ResultCode.Busy, await FindErrorAsync(second, "CREATE TEMP TABLE copy AS SELECT a FROM t"));
            Assert.Equal(ResultCode.Abort, await FindErrorAsync(second, "DELETE FROM t"));
            Assert.Null(await FindErrorAsync(second, "INSERT INTO t VALUES (1)"));
            Assert.Null(await FindErrorAsync(first, $"SELECT count(*) FROM big; DROP TABLE big; {Fill}"));
        }

        Assert.Null(await FindErrorAsync(second, Fill));

        LibsqlConnection OpenCharged() =>
            new(new ReplicatedDatabase(_server.Server.Database), Caller.Anybody, ("anybody", "127.0.0.1"))
            {
                TemporaryLease = new(budget, "anybody"),
            };

        static async Task<int?> FindErrorAsync(LibsqlConnection connection, string sql) =>
            (await connection.ExecuteAsync([new SqlStatement(sql)], Cancellation)).FirstFailure?.Code;
    }

    internal static ISqlConnection Open(SqliteServer server) =>
        new LibsqlConnection(new ReplicatedDatabase(server.Server.Database), Caller.Anybody, ("anybody", "127.0.0.1"));

    internal static string Text(SqlAnswer answer) => string.Join(' ', answer.Results.Select(Text));

    private static string Text(SqlResult result) =>
        result switch
        {
            SqlRows rows => $"[{string.Join(',', Enumerable.Range(0, rows.Count).Select(row => Text(rows[row])))}]",
            SqlChange { RowsAffected: 0 } => "ok",
            SqlChange change => $"{change.RowsAffected}",
            _ => "error",
        };

    private static string Text(ReadOnlySpan<SqlValue> row) => string.Join('|', row.ToArray());

    private async Task<string> RunAsync(params string[] statements) =>
        Text(await _connection.ExecuteAsync([.. statements.Select(static sql => new SqlStatement(sql))], Cancellation));
}
