using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>
/// Tests non-transactional inserts into a table that an open transaction on the same node also inserts into.
/// </summary>
public sealed class PlainInsertTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("")]
    [InlineData("AUTOINCREMENT")]
    public async Task A_plain_insert_skips_rowids_used_by_an_open_transaction(string kind)
    {
        await using SqliteServer server = await StartAsync(kind);
        string name = await BeginAsync(server);

        Assert.Equal(Inserted(1), await InsertAsync(server, "open", name));
        Assert.Equal(Inserted(2), await InsertAsync(server, "plain"));
        Assert.Equal(Inserted(3), await InsertAsync(server, "next"));
        Assert.Equal(Inserted(4), await InsertAsync(server, "open again", name));
        Assert.Equal(Inserted(5), await InsertAsync(server, "last"));

        await CommitAsync(server, name);
        Assert.Equal("1 open,2 plain,3 next,4 open again,5 last", await ReadAsync(server));
    }

    [Fact]
    public async Task A_transaction_skips_the_rowids_inserted_since_it_began()
    {
        await using SqliteServer server = await StartAsync();
        string name = await BeginAsync(server);

        Assert.Equal(Inserted(1), await InsertAsync(server, "plain"));
        Assert.Equal(Inserted(2), await InsertAsync(server, "open", name));

        await CommitAsync(server, name);
        Assert.Equal("1 plain,2 open", await ReadAsync(server));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Rows_that_were_deleted_before_its_beginning_leave_no_gap()
    {
        await using SqliteServer server = await StartAsync();
        await BeginAsync(server);
        await server.Client.PostAsync("/db/execute", """["INSERT INTO t VALUES (900, 'gone')", "DELETE FROM t"]""");

        Assert.Equal(Inserted(1), await InsertAsync(server, "open", await BeginAsync(server)));
    }

    [Fact]
    public async Task A_row_with_a_large_id_that_was_undone_leaves_no_gap()
    {
        await using SqliteServer server = await StartAsync("AUTOINCREMENT");
        string name = await BeginAsync(server);
        await server.Client.PostAsync("/db/execute", """["INSERT INTO t VALUES (1e15, 'twice'), (NULL, 'twice')"]""");

        Assert.Equal(Inserted(1), await InsertAsync(server, "open", name));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Many_plain_inserts_at_once_take_effect_once_each()
    {
        await using SqliteServer server = await StartAsync();
        string name = await BeginAsync(server);
        await InsertAsync(server, "open", name);

        string[] answers = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => InsertAsync(server, $"{i}")));

        Assert.Equal(Enumerable.Range(2, 20).Select(Inserted).Order(), answers.Order());
        Assert.Equal(20, (await ReadAsync(server)).Split(',').Length);
    }

    [Fact]
    public async Task A_plain_request_with_an_error_is_answered_as_always()
    {
        await using SqliteServer server = await StartAsync();
        await InsertAsync(server, "open", await BeginAsync(server));

        string answer = await server.Client.PostAsync(
            "/db/execute",
            """["INSERT INTO t(a) VALUES ('twice')", "INSERT INTO t(a) VALUES ('twice')"]"""
        );

        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"error":"UNIQUE constraint failed: t.a"}]}""",
            answer
        );
        Assert.Equal("1 twice", await ReadAsync(server));
    }

    [Fact]
    public async Task An_insert_on_a_connection_also_skips_a_transactions_rowids()
    {
        await using SqliteServer server = await StartAsync();
        await using ISqlConnection connection = SqlConnectionTests.Open(server);
        string name = await BeginAsync(server);
        await InsertAsync(server, "open", name);

        await connection.ExecuteAsync(
            [new("INSERT INTO main.T(a) VALUES ('plain')")],
            TestContext.Current.CancellationToken
        );

        await CommitAsync(server, name);
        Assert.Equal("1 open,2 plain", await ReadAsync(server));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE TEMP TABLE c(a); CREATE TEMP TRIGGER g INSERT ON t BEGIN INSERT INTO c VALUES (1); END")]
    [InlineData("CREATE TABLE c(a REFERENCES t ON DELETE CASCADE); INSERT INTO c VALUES (1); PRAGMA foreign_keys=OFF")]
    public async Task An_open_transaction_does_not_cost_an_insert_its_connections_state(string setup)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using SqliteServer server = await StartAsync();
        await using ISqlConnection connection = SqlConnectionTests.Open(server);
        await InsertAsync(server, "first");
        await connection.ExecuteAsync([new(setup)], token);
        await InsertAsync(server, "open", await BeginAsync(server));

        SqlAnswer written = await connection.ExecuteAsync([new("REPLACE INTO t VALUES (1, 'plain')")], token);

        Assert.Null(written.FirstFailure);
        SqlAnswer read = await connection.ExecuteAsync([new("SELECT a FROM c")], token);
        Assert.Equal(1, Assert.IsType<SqlRows>(read.Results[0]).Count);
    }

    private static string Inserted(int id) => $$"""200 {"results":[{"last_insert_id":{{id}},"rows_affected":1}]}""";

    private static async Task<SqliteServer> StartAsync(string kind = "")
    {
        SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync(
            "/db/execute",
            $"""["CREATE TABLE t(id INTEGER PRIMARY KEY {kind}, a UNIQUE)"]"""
        );
        return server;
    }

    private static async Task<string> BeginAsync(SqliteServer server) =>
        (string)
            JsonNode.Parse((await server.Client.PostAsync("/api/v1/transactions?optimistic"))[4..])!["transaction"]!;

    private static Task<string> InsertAsync(SqliteServer server, string value, string? transaction = null) =>
        server.Client.PostAsync(
            transaction is null ? "/db/execute" : $"/db/execute?tx={transaction}",
            $"""[["INSERT INTO t(a) VALUES (?)", "{value}"]]"""
        );

    private static async Task CommitAsync(SqliteServer server, string name) =>
        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync($"/api/v1/transactions/commit?tx={name}"),
            StringComparison.Ordinal
        );

    private static async Task<string> ReadAsync(SqliteServer server)
    {
        string answer = await server.Client.PostAsync(
            "/db/query",
            """["SELECT group_concat(id || ' ' || a) FROM (SELECT * FROM t ORDER BY id)"]"""
        );
        return (string)JsonNode.Parse(answer[4..])!["results"]![0]!["values"]![0]![0]!;
    }
}
