using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests Graft's additions to Hrana. A test simulates a lost response by ignoring it.</summary>
public sealed class JsonDriverApiTests(SecuredServer cluster) : IClassFixture<SecuredServer>, IAsyncLifetime
{
    private const string Count = "SELECT count(*) FROM t";

    private TestDriver _driver = null!;
    private TestDriver _other = null!;

    public async ValueTask InitializeAsync()
    {
        await cluster.SetAsync("root", "admin");
        (string, string) login = SecuredServer.Bearer(await cluster.AddTokenAsync("root"));
        _driver = await TestDriver.OpenAsync(cluster.First, login);
        _other = await TestDriver.OpenAsync(cluster.First, login);
        await _other.RunAsync("DROP TABLE IF EXISTS t", "CREATE TABLE t(a UNIQUE)");
    }

    public async ValueTask DisposeAsync()
    {
        await _driver.SendAsync("""{"type":"close"}""");
        await _other.SendAsync("""{"type":"close"}""");
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Another_node_continues_a_connection_and_knows_its_outcomes()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer second = await SqliteServer.StartAsync(first);
        TestDriver driver = await TestDriver.OpenAsync(second);
        await driver.RunAsync("CREATE TABLE t(a)", "PRAGMA recursive_triggers=ON");

        await driver.LoseAsync("INSERT INTO t VALUES (7) RETURNING a");
        driver.Server = first;
        JsonNode write = await driver.ResolveAsync();
        string rowId = await driver.RunAsync("SELECT last_insert_rowid()");
        await driver.RunAsync("BEGIN", "INSERT INTO t VALUES (8)");
        driver.Server = second;
        await driver.LoseAsync("COMMIT");
        JsonNode commit = await driver.ResolveAsync();

        Assert.Equal(("applied", "7"), ((string?)write["outcome"], TestDriver.RowsOf(write["result"]!)));
        Assert.Equal(("applied", null), ((string?)commit["outcome"], commit["result"]));
        Assert.Equal("1", rowId);
        Assert.Equal("2", await driver.RunAsync(Count));
        Assert.Equal("1", await driver.RunAsync("PRAGMA recursive_triggers"));
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (1)")]
    [InlineData("BEGIN", "INSERT INTO t VALUES (1)", "COMMIT")]
    public async Task A_request_that_arrives_after_its_lookup_has_no_effect(params string[] statements)
    {
        await _driver.RunAsync(statements[..^1]);
        JsonObject key = _driver.NextKey();

        JsonNode outcome = await _other.ResolveAsync(key);
        JsonNode late = await _driver.SendAsync(key, TestDriver.Execute(statements[^1]));

        Assert.Equal("rejected", (string?)outcome["outcome"]);
        Assert.Equal(("UNAVAILABLE", "none"), (TestDriver.CodeOf(late), (string?)late["transaction"]));
        Assert.Equal("0", await _other.RunAsync(Count));
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (1)")]
    [InlineData("BEGIN", "INSERT INTO t VALUES (1)", "COMMIT")]
    public async Task A_request_without_a_key_can_read_but_not_write(params string[] statements)
    {
        JsonNode write = await _driver.SendAsync(null, [.. statements.Select(TestDriver.Execute)]);
        JsonNode read = await _driver.SendAsync(
            null,
            [.. ((string[])["BEGIN", Count, "COMMIT"]).Select(TestDriver.Execute)]
        );

        Assert.Equal(("KEY_REQUIRED", null), (TestDriver.CodeOf(write), TestDriver.CodeOf(read)));
        Assert.Equal("0", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_key_covers_one_commit_and_a_pipeline_stops_at_its_first_error()
    {
        JsonNode response = await _driver.SendAsync(
            _driver.NextKey(),
            [.. Enumerable.Range(1, 3).Select(static each => TestDriver.Execute($"INSERT INTO t VALUES ({each})"))]
        );

        Assert.Equal(("KEY_USED", 2), (TestDriver.CodeOf(response), response["results"]!.AsArray().Count));
        Assert.Equal("1", await _other.RunAsync(Count));
    }

    [Theory]
    [InlineData(300_000)]
    [InlineData(2_000_000)]
    public async Task A_write_whose_result_is_too_large_to_store_is_still_resolved(int bytes)
    {
        JsonNode lost = await _driver.LoseAsync($"INSERT INTO t VALUES (1) RETURNING zeroblob({bytes})");

        JsonNode outcome = await _driver.ResolveAsync();

        Assert.Null(TestDriver.CodeOf(lost));
        Assert.Equal(("applied", null), ((string?)outcome["outcome"], outcome["result"]));
        Assert.Equal("1", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_lookup_returns_the_error_of_a_failed_write()
    {
        await _driver.LoseAsync("INSERT OR FAIL INTO t VALUES (1), (1)");

        JsonNode outcome = await _driver.ResolveAsync();

        Assert.Equal(("applied", 2067), ((string?)outcome["outcome"], (int?)outcome["error"]!["sqlite_code"]));
        Assert.Equal("1", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_key_that_the_session_has_discarded_is_unknown_and_not_rejected()
    {
        JsonObject key = _driver.NextKey();
        await _driver.SendAsync(key, TestDriver.Execute("INSERT INTO t VALUES (1)"));
        await _driver.RunAsync("INSERT INTO t VALUES (2)");

        Assert.Equal("unknown", (string?)(await _driver.ResolveAsync(key))["outcome"]);
    }

    [Fact]
    public async Task Temporary_tables_need_no_stream_and_survive_lost_responses()
    {
        await _driver.RunAsync("CREATE TEMP TABLE seen(a)", "INSERT INTO seen VALUES (1)");
        await _driver.RunAsync("CREATE TEMP TRIGGER copy AFTER INSERT ON t BEGIN INSERT INTO seen VALUES (new.a); END");
        Assert.Null(_driver.Baton);

        await _driver.LoseAsync("INSERT INTO t VALUES (2)");
        await _driver.ResolveAsync();
        await _driver.RunAsync("BEGIN");
        Assert.Null((await _driver.SendAsync(TestDriver.Execute("INSERT INTO t VALUES (3)")))["state"]);
        await _driver.LoseAsync("COMMIT");
        await _driver.ResolveAsync();

        Assert.Equal("1;2;3", await _driver.RunAsync("SELECT a FROM seen"));
        Assert.Equal("2,5", await _driver.RunAsync("SELECT last_insert_rowid(), total_changes()"));
    }

    [Fact]
    public async Task The_libsql_routes_do_not_continue_a_drivers_transaction()
    {
        await _driver.RunAsync("BEGIN");

        string response = await _driver.PostAsync("/v3/pipeline", $$"""{"baton":"{{_driver.Baton}}"}""");

        Assert.Matches("^410 .*STREAM_EXPIRED", response);
        Assert.Equal("", await _driver.RunAsync("COMMIT"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_request_that_was_forwarded_to_a_frozen_node_ends_with_an_unknown_outcome()
    {
        // The kernel accepts the connections, and nobody reads them.
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        var address = new NodeAddress("127.0.0.1", ((IPEndPoint)frozen.LocalEndpoint).Port);
        using var forwarder = new HranaForwarder("", new SocketNetwork());
        using var body = new StringContent("{}");
        var context = new DefaultHttpContext { RequestAborted = TestContext.Current.CancellationToken };
        context.Request.Path = "/v3-graft/pipeline";

        HranaException lost = await Assert.ThrowsAsync<HranaException>(() =>
            forwarder.TryForwardAsync(context, body, address, canRunHere: false)
        );

        Assert.Equal("OUTCOME_UNKNOWN", lost.Code);
    }

    [Fact]
    public async Task A_lock_timeout_keeps_the_transaction_and_a_conflict_loses_it()
    {
        await _driver.RunAsync("BEGIN", Count);
        await _other.RunAsync("INSERT INTO t VALUES (1)");
        string conflict = await _driver.RunAsync("INSERT INTO t VALUES (2)");
        string? afterConflict = _driver.Transaction;

        await _other.RunAsync("BEGIN IMMEDIATE");
        _driver.LockTimeout = 1;
        string timeout = await _driver.RunAsync("BEGIN", "INSERT INTO t VALUES (2)");

        Assert.Equal(("error 517", "lost"), (conflict.Split(':')[0], afterConflict));
        Assert.Equal(("error 5", "open"), (timeout.Split(':')[0], _driver.Transaction));
    }

    [Fact]
    public async Task A_statements_own_rollback_is_not_a_lost_transaction()
    {
        string error = await _driver.RunAsync("BEGIN", "INSERT OR ROLLBACK INTO t VALUES (1), (1)");

        Assert.Equal(("error 2067", "none"), (error.Split(':')[0], _driver.Transaction));
    }

    [Theory]
    [InlineData("""{"type":"float","value":"Infinity"}""")]
    [InlineData("""{"type":"float","value":"-Infinity"}""")]
    [InlineData("""{"type":"float","value":"-0"}""")]
    [InlineData("""{"type":"float","value":0.1}""")]
    [InlineData("""{"type":"text","value":"a\u0000b"}""")]
    public async Task A_value_comes_back_unchanged(string value)
    {
        JsonNode response = await _driver.SendAsync(
            $$$"""
            {"type":"execute","stmt":{"sql":"SELECT :a, CAST(x'ff' AS TEXT)",
             "named_args":[{"name":"a","value":{{{value}}}},{"name":"unused"}]}}
            """
        );

        Assert.Equal(
            $$"""[[{{value}},{"type":"text","base64":"/w"}]]""",
            response["results"]![0]!["response"]!["result"]!["rows"]!.ToJsonString()
        );
    }

    [Theory]
    [InlineData("BEGIN", "1,2,3", "3", "3")]
    [InlineData("BEGIN", "1,2,2,3", "SQLITE_CONSTRAINT", "2")]
    [InlineData("BEGIN", "1,2,,3", "ARGS_INVALID", "2")]
    [InlineData(Count, "1,2,3", "3", "3")]
    [InlineData(Count, "1,2,2,3", "SQLITE_CONSTRAINT", "0")]
    public async Task Many_rows_are_one_request_that_is_atomic_outside_a_transaction(
        string before,
        string values,
        string expected,
        string count
    )
    {
        await _driver.RunAsync(before);
        IEnumerable<string> rows = values
            .Split(',')
            .Select(static each => each == "" ? "{}" : $$"""{"args":[{"type":"integer","value":"{{each}}"}]}""");

        JsonNode response = await _driver.SendAsync(
            _driver.NextKey(),
            $$"""{"type":"execute_many","sql":"INSERT INTO t VALUES (?)","rows":[{{string.Join(',', rows)}}]}"""
        );

        Assert.Equal(
            expected,
            TestDriver.CodeOf(response) ?? $"{response["results"]![0]!["response"]!["result"]!["affected_row_count"]}"
        );
        Assert.Equal(count, await _driver.RunAsync(Count));
    }

    [Fact]
    public async Task The_sql_of_execute_many_counts_once_per_row_toward_the_size_of_the_whole_request()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.RequestBytesMax = 100_000
        );
        TestDriver driver = await TestDriver.OpenAsync(server);
        await driver.RunAsync("CREATE TABLE t(a)", "BEGIN");
        string sql = "INSERT INTO t VALUES (1); -- a comment".PadRight(1000);
        string request =
            $$"""{"type":"execute_many","sql":"{{sql}}","rows":[{{string.Join(',', Enumerable.Repeat("{}", 60))}}]}""";

        JsonNode response = await driver.SendAsync(null, request, request);

        Assert.Equal(ResultCode.TooBig, (int?)response["results"]![1]!["error"]?["sqlite_code"]);
        Assert.Equal("60", await driver.RunAsync(Count));
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (';');| -- two\nINSERT INTO t VALUES (2)")]
    [InlineData("BEGIN; DELETE FROM t; SAVEPOINT a; RELEASE a; END;|DELETE FROM t;|BEGIN; DELETE FROM t;")]
    [InlineData("SAVEPOINT a;|DELETE FROM t;|RELEASE a;|DELETE FROM t;")]
    [InlineData("PRAGMA foreign_keys=OFF;|DROP TABLE t; CREATE TABLE t(a);|PRAGMA foreign_keys=ON;|DELETE FROM t;")]
    [InlineData("CREATE TEMP TABLE c AS SELECT * FROM t; DELETE FROM t; DROP TABLE c;")]
    public async Task Each_part_of_a_split_script_needs_only_one_key(string expected)
    {
        var request = new JsonObject
        {
            ["type"] = "split",
            ["sql"] = expected.Replace("|", "", StringComparison.Ordinal),
        };

        JsonNode response = await _driver.SendAsync(request.ToJsonString());

        string[] parts = [.. response["results"]![0]!["response"]!["parts"]!.AsArray().GetValues<string>()];
        Assert.Equal(expected, string.Join('|', parts));
        foreach (string part in parts)
        {
            request = new JsonObject { ["type"] = "sequence", ["sql"] = part };
            Assert.Null(TestDriver.CodeOf(await _driver.SendAsync(_driver.NextKey(), request.ToJsonString())));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10_000)]
    public async Task A_cursor_stops_at_an_error_and_ends_with_the_state(int rows)
    {
        string[] steps =
        [
            "BEGIN",
            $"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) SELECT i FROM n",
            "SELECT * FROM missing",
            "ROLLBACK",
        ];

        string[] types = await _driver.RunCursorAsync(steps);

        Assert.Equal(rows, types.Count(static each => each == "row"));
        Assert.Equal(["step_end", "step_error", "end"], types[^3..]);
        Assert.Equal(("open", ""), (_driver.Transaction, await _driver.RunAsync("COMMIT")));
    }

    [Fact]
    public async Task The_errors_for_a_wrong_password_or_database_use_the_terms_of_a_driver()
    {
        await using SqliteServer single = await SqliteServer.StartAsync();
        var stranger = new TestDriver(cluster.First, [SecuredServer.Basic("root", "wrong")]);
        var lost = new TestDriver(single, [("x-namespace", "nope")]);

        Assert.Matches("^401 .*invalid username, password", await stranger.PostAsync("/v3-graft/pipeline", "{}"));
        Assert.Matches("^404 .*database 'nope' not found", await lost.PostAsync("/v3-graft/pipeline", "{}"));
    }

    [Fact]
    public async Task A_session_belongs_to_one_account_and_database()
    {
        await cluster.SetAsync("ada", "read", "write:t");
        await cluster.SetAsync("bob", "read");
        (string, string) root = SecuredServer.Basic("root");
        await cluster.First.Client.AskAsync(HttpMethod.Post, "/v1/namespaces/shop/create?timeout=1m", headers: root);
        TestDriver writer = await TestDriver.OpenAsync(cluster.First, SecuredServer.Basic("ada"));
        TestDriver reader = await TestDriver.OpenAsync(cluster.First, SecuredServer.Basic("bob"));
        TestDriver named = await TestDriver.OpenAsync(cluster.First, root, ("x-namespace", "shop"));
        JsonObject foreign = _driver.NextKey();

        foreach (
            (TestDriver driver, string sql) in new[]
            {
                (writer, "INSERT INTO t VALUES (1)"),
                (named, "CREATE TABLE s(a)"),
            }
        )
        {
            Assert.Equal(
                "SESSION_EXPIRED",
                TestDriver.CodeOf(await driver.SendAsync(foreign, TestDriver.Execute(sql)))
            );
            Assert.Equal("unknown", (string?)(await driver.ResolveAsync(foreign))["outcome"]);
            await driver.LoseAsync(sql);
            Assert.Equal("applied", (string?)(await driver.ResolveAsync())["outcome"]);
        }

        Assert.Null(reader.Session);
        Assert.Matches("^error 23: bob lacks", await reader.RunAsync("DELETE FROM t"));
        Assert.Null(TestDriver.CodeOf(await _driver.SendAsync(foreign, TestDriver.Execute("DELETE FROM t"))));
    }

    [Theory]
    [InlineData("/v3-graft", """ "state":"1.0.0.AAAA" """, "^400 .*'state' is invalid")]
    [InlineData("/v3-graft", """ "state":"1.0.0.*" """, "^400 .*'state' is invalid")]
    [InlineData("/v3-graft", """ "key":{"session":"1","number":0} """, "^400 .*a key must contain")]
    [InlineData("/v3-graft", """ "key":{"session":"x","number":1} """, "^400 .*number is invalid")]
    [InlineData("/v3-graft", """ "lock_timeout_ms":-1 """, "^400 .*number is invalid")]
    [InlineData("/v3-graft", """ "baton":"1.x" """, "^410 .*STREAM_EXPIRED")]
    [InlineData("/v3-graft", """ "requests":[{"type":"store_sql"}] """, "^400 .*'store_sql'")]
    [InlineData("/v3-graft", """ "requests":[{"type":"outcome"}] """, "^400 .*field 'key'")]
    [InlineData("/v3-graft", """ "requests":[{"type":"execute_many","sql":"END"}] """, "^200 .*PROTOCOL_ERROR")]
    [InlineData("/v3", """ "requests":[{"type":"open_session"}] """, "^400 .*unknown request type")]
    [InlineData(
        "/v3",
        """ "key":1,"state":1,"requests":[{"type":"sequence","sql":"x"}] """,
        "^200 (?!.*(sqlite_code|state))"
    )]
    public async Task Bad_input_is_refused_and_the_libsql_routes_ignore_the_additions(
        string prefix,
        string fields,
        string expected
    ) => Assert.Matches(expected, await _driver.PostAsync($"{prefix}/pipeline", $"{{{fields}}}"));

    [Theory]
    [InlineData(RejectReason.NoLeader, 0, "UNAVAILABLE")]
    [InlineData(RejectReason.NoLeader, 1, "UNAVAILABLE")]
    [InlineData(RejectReason.NoLeader, 2, "OUTCOME_UNKNOWN")]
    [InlineData(RejectReason.SessionExpired, 1, "SESSION_EXPIRED")]
    [InlineData(RejectReason.AnswerForgotten, 1, "OUTCOME_UNKNOWN")]
    [InlineData(RejectReason.DiskFull, 1, "SQLITE_FULL")]
    [InlineData(RejectReason.Malformed, 0, "SQLITE_ERROR")]
    [InlineData(RejectReason.None, 0, "INTERNAL_ERROR")]
    [InlineData(RejectReason.None, 1, "OUTCOME_UNKNOWN")]
    public void An_error_invites_a_retry_only_if_the_request_cannot_have_committed(
        RejectReason reason,
        int progress,
        string expected
    )
    {
        var key = new WriteKey(1, 1);
        if (progress > 0)
        {
            key.NextWrite();
        }

        if (progress > 1)
        {
            key.EndStatement();
        }

        Exception failure =
            reason == RejectReason.None ? new OperationCanceledException() : new RejectedException(reason, "");

        Assert.Equal(expected, DriverErrors.Convert(HranaError.Of(failure), key).Code);
    }
}
