using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests that a connection behaves like a SQLite connection between <c>BEGIN</c> and <c>COMMIT</c>.</summary>
public sealed class ConnectionTransactionTests : IAsyncLifetime
{
    private SqliteServer _server = null!;
    private ISqlConnection _one = null!;
    private ISqlConnection _other = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _server = await SqliteServer.StartAsync();
        (_one, _other) = (SqlConnectionTests.Open(_server), SqlConnectionTests.Open(_server));
        await RunAsync(
            _other,
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a); CREATE TABLE c(t REFERENCES t(id) DEFERRABLE INITIALLY "
                + "DEFERRED)"
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _one.DisposeAsync();
        await _other.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("BEGIN")]
    [InlineData("begin immediate transaction;")]
    [InlineData("BEGIN DEFERRED")]
    [InlineData("/* libSQL's */ BEGIN IMMEDIATE -- ")]
    public async Task Others_see_a_transaction_once_it_is_committed(string begin)
    {
        Assert.Equal("ok", await RunAsync(_one, begin));
        Assert.False(_one.IsAutocommit);
        Assert.Equal(
            "1 [1|1]",
            await RunAsync(_one, "INSERT INTO t(a) VALUES ('x')", "SELECT last_insert_rowid(), count(*) FROM t")
        );
        Assert.Equal("[0]", await RunAsync(_other, "SELECT count(*) FROM t"));
        Assert.Equal("SQLITE 1: no such table: u", await RunAsync(_one, "SELECT * FROM u"));
        Assert.Equal("ok", await RunAsync(_one, "COMMIT"));

        Assert.True(_one.IsAutocommit);
        Assert.Equal("[1]", await RunAsync(_other, "SELECT count(*) FROM t"));
        Assert.Equal("[1]", await RunAsync(_one, "SELECT last_insert_rowid()"));
    }

    [Fact]
    public async Task A_statement_that_rolls_back_ends_the_transaction_at_once()
    {
        await RunAsync(_one, "INSERT INTO t VALUES (1, 1)");
        await RunAsync(_one, "BEGIN");
        await RunAsync(_one, "INSERT INTO t VALUES (2, 2)");

        Assert.Equal(
            "SQLITE 1555: UNIQUE constraint failed: t.id",
            await RunAsync(_one, "INSERT OR ROLLBACK INTO t VALUES (1, 3)")
        );

        Assert.True(_one.IsAutocommit);
        Assert.Equal("1", await RunAsync(_one, "INSERT INTO t VALUES (4, 4)"));
        Assert.Equal("[1,4]", await RunAsync(_other, "SELECT id FROM t"));
    }

    [Fact]
    public async Task Misplaced_transaction_statements_get_SQLites_error_messages()
    {
        Assert.Equal("SQLITE 1: cannot commit - no transaction is active", await RunAsync(_one, "COMMIT"));
        Assert.Equal("SQLITE 1: cannot rollback - no transaction is active", await RunAsync(_one, "ROLLBACK"));
        Assert.Equal("SQLITE 1: no such savepoint: s", await RunAsync(_one, "RELEASE s"));
        Assert.Equal("SQLITE 1: near \"NOW\": syntax error", await RunAsync(_one, "BEGIN NOW"));
        string dashes = string.Concat(Enumerable.Repeat("-- ", 50));
        Assert.StartsWith("SQLITE 1: near ", await RunAsync(_one, $"BEGIN {dashes}\nNOW"), StringComparison.Ordinal);
        Assert.Equal(
            "ok SQLITE 1: cannot start a transaction within a transaction",
            await RunAsync(_one, "BEGIN; BEGIN")
        );
        Assert.False(_one.IsAutocommit);
        Assert.Equal("ok", await RunAsync(_one, "END TRANSACTION"));
    }

    [Fact]
    public async Task A_savepoint_outside_of_a_transaction_begins_one()
    {
        Assert.Equal(
            "ok 1 ok 1 ok [1] ok",
            await RunAsync(
                _one,
                "SAVEPOINT a; INSERT INTO t VALUES (1, 1); SAVEPOINT b; INSERT INTO t VALUES (2, 2); ROLLBACK TO b; "
                    + "SELECT count(*) FROM t; RELEASE b"
            )
        );
        Assert.False(_one.IsAutocommit);
        Assert.Equal("ok", await RunAsync(_one, "RELEASE SAVEPOINT a"));

        Assert.True(_one.IsAutocommit);
        Assert.Equal("[1]", await RunAsync(_other, "SELECT id FROM t"));
    }

    [Fact]
    public async Task A_savepoint_that_is_refused_begins_no_transaction()
    {
        await RunAsync(_one, "SAVEPOINT graft_entry");

        Assert.True(_one.IsAutocommit);
        await RunAsync(_one, "INSERT INTO t VALUES (1, 1)");
        Assert.Equal("[1]", await RunAsync(_other, "SELECT id FROM t"));
    }

    [Fact]
    public async Task A_conflict_ends_the_transaction_and_a_violated_key_leaves_it_open()
    {
        await RunAsync(_one, "BEGIN CONCURRENT; SELECT count(*) FROM t; INSERT INTO t(a) VALUES (1)");
        await RunAsync(_other, "INSERT INTO t(id) VALUES (50)");
        Assert.StartsWith("SQLITE 517: database is locked: ", await RunAsync(_one, "COMMIT"), StringComparison.Ordinal);
        Assert.True(_one.IsAutocommit);

        Assert.Equal(
            "ok 1 SQLITE 787: FOREIGN KEY constraint failed",
            await RunAsync(_one, "BEGIN; INSERT INTO c VALUES (7); COMMIT")
        );
        Assert.False(_one.IsAutocommit);
        Assert.Equal("1 ok", await RunAsync(_one, "INSERT INTO t(id) VALUES (7); COMMIT"));
    }

    [Fact]
    public async Task Statements_after_a_lost_transaction_do_not_autocommit()
    {
        await RunAsync(_one, "BEGIN; SELECT count(*) FROM t");
        SqliteDatabase database = _server.Server.Database;
        using var copy = new MemoryStream();
        await database.Machine.BackupAsync(copy, cancellation: Cancellation);
        copy.Position = 0;
        Assert.Null((await database.LoadAsync(copy, TimeSpan.FromMinutes(1), null, Cancellation)).Answer.Refusal);

        Assert.False(_one.IsAutocommit);
        Assert.StartsWith(
            "SQLITE 517: database is locked: ",
            await RunAsync(_one, "INSERT INTO c VALUES (NULL)"),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "SQLITE 517: the transaction was rolled back; send ROLLBACK",
            await RunAsync(_one, "INSERT INTO c VALUES (NULL)"),
            StringComparison.Ordinal
        );
        Assert.False(_one.IsAutocommit);
        Assert.StartsWith("SQLITE 517: ", await RunAsync(_one, "COMMIT"), StringComparison.Ordinal);
        Assert.True(_one.IsAutocommit);
        Assert.Equal("[0]", await RunAsync(_other, "SELECT count(*) FROM c"));
    }

    [Fact]
    public async Task A_read_only_transaction_rejects_writes()
    {
        Assert.Equal("ok [0]", await RunAsync(_one, "BEGIN TRANSACTION READONLY; SELECT count(*) FROM t"));
        Assert.Equal("SQLITE 8: attempt to write a readonly database", await RunAsync(_one, "DELETE FROM t"));
        Assert.Equal("ok", await RunAsync(_one, "ROLLBACK"));
        Assert.True(_one.IsAutocommit);
    }

    [Fact]
    public async Task A_transaction_can_rebuild_a_table_with_foreign_keys_off()
    {
        await RunAsync(_other, "INSERT INTO t(id) VALUES (1); INSERT INTO c VALUES (1)");

        Assert.Equal(
            "ok ok ok 1 ok ok ok ok",
            await RunAsync(
                _one,
                "PRAGMA foreign_keys=OFF; BEGIN; CREATE TABLE u(id INTEGER PRIMARY KEY, n);"
                    + "INSERT INTO u(id) SELECT id FROM t; DROP TABLE t; ALTER TABLE u RENAME TO t; COMMIT;"
                    + "PRAGMA foreign_keys=ON"
            )
        );

        Assert.Equal("[1]", await RunAsync(_other, "SELECT count(n IS NULL) FROM t JOIN c ON c.t=t.id"));
    }

    [Fact]
    public async Task Disposing_the_connection_rolls_back_its_transaction()
    {
        await RunAsync(_one, "BEGIN; INSERT INTO t VALUES (1, 1)");

        await _one.DisposeAsync();

        Assert.Equal(0, _server.Server.Database.Machine.OpenTransactions.Open);
        Assert.Equal("[0]", await RunAsync(_other, "SELECT count(*) FROM t"));
    }

    private static async Task<string> RunAsync(ISqlConnection connection, params string[] statements)
    {
        SqlAnswer answer = await connection.ExecuteAsync(
            [.. statements.Select(static sql => new SqlStatement(sql))],
            Cancellation
        );
        string text = SqlConnectionTests.Text(answer);
        return answer.FirstFailure is { } failure
            ? text.Replace("error", $"SQLITE {failure.Code}: {failure.Message}", StringComparison.Ordinal)
            : text;
    }
}
