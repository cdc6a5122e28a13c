using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests interactive transactions over HTTP.</summary>
public sealed class TransactionApiTests
{
    [Fact]
    public async Task The_rqlite_endpoints_accept_a_transaction_until_it_ends()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(id INTEGER PRIMARY KEY, a)"]""");
        string name = await BeginAsync(server);

        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1}]}""",
            await server.Client.PostAsync($"/db/execute?tx={name}", """[["INSERT INTO t(a) VALUES (?)", "x"]]""")
        );
        Assert.EndsWith(
            "\"values\":[[1]]}]}",
            await server.Client.GetAsync($"/db/query?q=SELECT+count(*)+FROM+t&tx={name}"),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "\"values\":[[0]]}]}",
            await server.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "over HTTP, use POST /api/v1/transactions/commit",
            await server.Client.PostAsync($"/db/execute?tx={name}", """["COMMIT"]"""),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "200 {\"index\":",
            await server.Client.PostAsync($"/api/v1/transactions/commit?tx={name}", ""),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "\"values\":[[1]]}]}",
            await server.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );

        Assert.StartsWith(
            "410 the transaction has ended",
            await server.Client.PostAsync($"/api/v1/transactions/commit?tx={name}", ""),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "400 tx must be a transaction name",
            await server.Client.GetAsync("/db/query?q=SELECT+1&tx=1"),
            StringComparison.Ordinal
        );
        Assert.Equal(
            """200 {"open":0,"oldest_seconds":0,"saved_bytes":0,"committed":1,"conflicts":0,"expired":0,"""
                + "\"conflicts_by_table\":{}}",
            await server.Client.GetAsync("/status?key=store.transactions")
        );
        Assert.Matches("\ngraft_transactions_committed_total\\{[^}]*\\} 1\n", await server.Client.GetAsync("/metrics"));
    }

    [Fact]
    public async Task The_first_write_waits_for_the_lock_unless_the_transaction_is_optimistic()
    {
        const string Insert = """["INSERT INTO t VALUES (1)"]""";
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Server.Database.SetClusterSettingAsync(
            ClusterSetting.WriteLock,
            ClusterSetting.WriteLock.Max,
            default,
            TestContext.Current.CancellationToken
        );
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        string holder = await BeginAsync(server, "idle=10m");
        string waiter = await BeginAsync(server, "idle=10m&timeout=10m");
        await server.Client.PostAsync($"/db/request?tx={waiter}", """["SELECT count(*) FROM t"]""");

        await server.Client.PostAsync($"/db/execute?tx={holder}", Insert);

        Assert.Matches("^503 ", await server.Client.PostAsync($"/db/execute?tx={waiter}&timeout=1ms", Insert));
        Assert.Matches("^200 ", await server.Client.PostAsync("/db/execute?tx=begin&optimistic", Insert));
        Assert.Matches("^400 lock can't", await server.Client.PostAsync("/api/v1/transactions?lock&optimistic", ""));
        Assert.Matches("^200 ", await server.Client.PostAsync($"/api/v1/transactions/commit?tx={holder}", ""));
        Assert.Matches("^409 conflict", await server.Client.PostAsync($"/db/execute?tx={waiter}", Insert));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_conflict_returns_409_and_another_node_returns_421()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer second = await SqliteServer.StartAsync(first);
        await first.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        string name = await BeginAsync(second, "optimistic");
        await second.Client.PostAsync(
            $"/db/request?tx={name}",
            """["SELECT count(*) FROM t", "INSERT INTO t VALUES (1)"]"""
        );
        await first.Client.PostAsync("/db/execute", """["INSERT INTO t VALUES (2)"]""");

        Assert.Equal(
            $"421 the transaction is open on {second.Server.Address}; send its requests to that node",
            (await first.Client.GetAsync($"/db/query?q=SELECT+1&tx={name}")).Trim()
        );
        Assert.StartsWith(
            "409 conflict: ",
            await second.Client.PostAsync($"/api/v1/transactions/commit?tx={name}", ""),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"conflicts_by_table\":{\"t\":1}",
            await second.Client.GetAsync("/status?key=store.transactions"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_request_that_is_all_or_nothing_is_so_within_a_transaction()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(id INTEGER PRIMARY KEY)"]""");
        string name = await BeginAsync(server);
        await server.Client.PostAsync(
            $"/db/execute?transaction&tx={name}",
            """["INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)"]"""
        );

        Assert.Equal(
            """200 {"results":[{"last_insert_id":3,"rows_affected":1},{"error":"UNIQUE constraint failed: t.id"}]}""",
            await server.Client.PostAsync(
                $"/db/execute?transaction&tx={name}",
                """["INSERT INTO t VALUES (3)", "INSERT INTO t VALUES (1)"]"""
            )
        );

        await server.Client.PostAsync($"/api/v1/transactions/commit?tx={name}", "");
        Assert.EndsWith(
            "\"values\":[[1],[2]]}]}",
            await server.Client.GetAsync("/db/query?q=SELECT+id+FROM+t"),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// Reads 400 rows of 50,000 bytes each, which exceeds the 16 MiB limit on responses other than NDJSON.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task An_NDJSON_result_is_unlimited_and_is_validated_at_commit()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync(
            "/db/execute",
            """
            ["CREATE TABLE t(id INTEGER PRIMARY KEY, a)",
            "INSERT INTO t WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i+1 FROM n LIMIT 400) SELECT i, 1 FROM n"]
            """
        );
        const string Read = "/db/query?format=ndjson&q=SELECT+id,a,printf('%25.*c',50000,'x')+FROM+t&tx=";
        (string first, string second) = (
            await BeginAsync(server, "optimistic"),
            await BeginAsync(server, "optimistic")
        );

        foreach (string name in new[] { first, second })
        {
            string[] lines = (await server.Client.GetAsync(Read + name)).Split('\n');
            Assert.Equal(402, lines.Length);
            Assert.StartsWith("[400,1,", lines[400], StringComparison.Ordinal);
            Assert.StartsWith("{\"end\":true,", lines[401], StringComparison.Ordinal);
            await server.Client.PostAsync($"/db/execute?tx={name}", """["UPDATE t SET a = 2 WHERE id = 400"]""");
        }

        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync($"/api/v1/transactions/commit?tx={first}", ""),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "409 conflict: ",
            await server.Client.PostAsync($"/api/v1/transactions/commit?tx={second}", ""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_failed_atomic_NDJSON_request_is_rolled_back()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(id INTEGER PRIMARY KEY)"]""");
        string name = await BeginAsync(server);

        Assert.Contains(
            "\"error\":\"UNIQUE constraint failed: t.id\"",
            await server.Client.PostAsync(
                $"/db/execute?transaction&format=ndjson&tx={name}",
                """["INSERT INTO t VALUES (3)", "INSERT INTO t VALUES (3)"]"""
            ),
            StringComparison.Ordinal
        );

        Assert.EndsWith(
            "\"values\":[[0]]}]}",
            await server.Client.GetAsync($"/db/query?q=SELECT+count(*)+FROM+t&tx={name}"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_transaction_begins_with_its_first_statement_and_ends_with_its_last()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(id INTEGER PRIMARY KEY)"]""");

        using HttpResponseMessage begun = await server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?tx=begin&idle=1m",
            """["INSERT INTO t VALUES (1)"]"""
        );
        string name = HttpCaller.Header(begun, "X-Graft-Transaction")!;
        Assert.Contains(
            "UNIQUE",
            await server.Client.PostAsync($"/db/execute?commit&tx={name}", """["INSERT INTO t VALUES (1)"]"""),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "\"values\":[[0]]}]}",
            await server.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "\"values\":[[1]]}]}",
            await server.Client.GetAsync($"/db/query?commit&tx={name}&q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );

        Assert.StartsWith(
            "410 ",
            await server.Client.GetAsync($"/db/query?q=SELECT+1&tx={name}"),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "\"values\":[[1]]}]}",
            await server.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    /// <summary>Any web page can make a browser send a GET request.</summary>
    [Fact]
    public async Task No_GET_begins_a_transaction()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        Assert.StartsWith(
            "405 tx=begin requires POST, not GET",
            await server.Client.GetAsync("/db/query?q=DROP+TABLE+t&tx=begin&commit"),
            StringComparison.Ordinal
        );

        Assert.EndsWith(
            "\"values\":[[0]]}]}",
            await server.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_failed_request_does_not_leave_its_new_transaction_open()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.ForeignKeys = true
        );
        await server.Client.PostAsync(
            "/db/execute",
            """
            ["CREATE TABLE t(id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)"]
            """
        );

        using HttpResponseMessage refused = await server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?tx=begin&commit&idle=5m",
            """["INSERT INTO t VALUES (1, 2)"]"""
        );

        Assert.False(refused.IsSuccessStatusCode);
        Assert.Null(HttpCaller.Header(refused, "X-Graft-Transaction"));
        Assert.StartsWith(
            "200 {\"open\":0,",
            await server.Client.GetAsync("/status?key=store.transactions"),
            StringComparison.Ordinal
        );
    }

    private static async Task<string> BeginAsync(SqliteServer server, string options = "")
    {
        string answer = await server.Client.PostAsync($"/api/v1/transactions?{options}", "");
        Assert.StartsWith("201 ", answer, StringComparison.Ordinal);
        return (string)JsonNode.Parse(answer[4..])!["transaction"]!;
    }
}
