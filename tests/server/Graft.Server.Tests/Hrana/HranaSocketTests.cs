using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests Hrana over WebSocket against a full server.</summary>
public sealed class HranaSocketTests(SecuredServer secured) : IClassFixture<SecuredServer>
{
    private const string Hello = """{"type":"hello","jwt":null}""";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("hrana2,hrana1", "hrana2")]
    [InlineData("hrana3-protobuf,hrana3,hrana2,hrana1", "hrana3-protobuf")]
    [InlineData("", null)]
    public async Task The_newest_common_version_is_negotiated(string asked, string? spoken)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        using ClientWebSocket socket = await ConnectAsync(server, asked);

        Assert.Equal(spoken, socket.SubProtocol);
    }

    [Fact]
    public async Task Many_requests_are_sent_at_once_and_those_of_a_stream_run_in_order()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using ClientWebSocket socket = await ConnectAsync(server, "hrana3");
        await SendAsync(socket, Hello);
        await SendAsync(socket, Request(0, """{"type":"store_sql","sql_id":1,"sql":"INSERT INTO t VALUES (?)"}"""));
        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
        await SendAsync(socket, Execute(2, """{"sql":"CREATE TABLE t(a)"}"""));
        for (int i = 3; i < 20; i++)
        {
            string arguments = $$"""[{"type":"integer","value":"{{i}}"}]""";
            await SendAsync(socket, Execute(i, $$"""{"sql_id":1,"args":{{arguments}}}"""));
        }

        await SendAsync(socket, Request(20, """{"type":"close_sql","sql_id":1}"""));
        await SendAsync(socket, Execute(21, """{"sql":"SELECT count(*), min(rowid=a-2) FROM t"}"""));

        var answers = new Dictionary<int, JsonNode>();
        Assert.Equal("hello_ok", (string?)(await ReceiveAsync(socket))["type"]);
        while (answers.Count < 22)
        {
            JsonNode answer = await ReceiveAsync(socket);
            answers.Add((int)answer["request_id"]!, answer);
        }

        Assert.All(answers.Values, static answer => Assert.Equal("response_ok", (string?)answer["type"]));
        Assert.Equal(
            """[[{"type":"integer","value":"17"},{"type":"integer","value":"1"}]]""",
            answers[21]["response"]!["result"]!["rows"]!.ToJsonString()
        );
    }

    [Fact]
    public async Task A_cursor_is_fetched_piece_by_piece_and_runs_to_its_end_when_it_is_closed()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using ClientWebSocket socket = await ConnectAsync(server, "hrana3");
        await SendAsync(socket, Hello);
        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
        await SendAsync(
            socket,
            Request(
                2,
                """
                {"type":"open_cursor","stream_id":1,"cursor_id":5,
                "batch":{"steps":[{"stmt":{"sql":"VALUES (1), (2)"}},{"stmt":{"sql":"CREATE TABLE made(a)"}}]}}
                """
            )
        );
        await SendAsync(socket, Request(3, """{"type":"fetch_cursor","cursor_id":5,"max_count":3}"""));
        await SendAsync(socket, Request(4, """{"type":"close_cursor","cursor_id":5}"""));
        await SendAsync(socket, Execute(5, """{"sql":"SELECT * FROM made"}"""));

        List<JsonNode> answers = [];
        while (answers.Count < 6)
        {
            answers.Add(await ReceiveAsync(socket));
        }

        Assert.Equal(
            ["step_begin", "row", "row"],
            answers[3]["response"]!["entries"]!.AsArray().Select(static entry => (string)entry!["type"]!)
        );
        Assert.False((bool)answers[3]["response"]!["done"]!);
        Assert.Equal("response_ok", (string?)answers[5]["type"]);
    }

    [Fact]
    public async Task The_rows_of_a_cursor_come_while_its_query_still_runs()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using ClientWebSocket socket = await ConnectAsync(server, "hrana3");
        await SendAsync(socket, Hello);
        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
        await SendAsync(
            socket,
            Request(
                2,
                """
                {"type":"open_cursor","stream_id":1,"cursor_id":5,"batch":{"steps":[{"stmt":
                {"sql":"WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i+1 FROM n) SELECT i FROM n"}}]}}
                """
            )
        );
        await SendAsync(socket, Request(3, """{"type":"fetch_cursor","cursor_id":5,"max_count":3}"""));
        await SendAsync(socket, Request(4, """{"type":"close_cursor","cursor_id":5}"""));

        List<JsonNode> answers = [];
        while (answers.Count < 5)
        {
            answers.Add(await ReceiveAsync(socket));
        }

        Assert.Equal(3, answers[3]["response"]!["entries"]!.AsArray().Count);
        Assert.Equal("response_ok", (string?)answers[4]["type"]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("""{"type":"request","request":{"type":"open_stream"}}""", "the first message must be hello")]
    [InlineData("hello", "invalid Hrana JSON")]
    public async Task A_protocol_violation_closes_the_socket_with_a_reason(string message, string why)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using ClientWebSocket socket = await ConnectAsync(server, "hrana2");

        await SendAsync(socket, message);

        WebSocketReceiveResult end = await socket.ReceiveAsync(new byte[100], Cancellation);
        Assert.Equal(WebSocketMessageType.Close, end.MessageType);
        Assert.StartsWith(why, end.CloseStatusDescription, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stopping_server_finishes_open_transactions_and_refuses_new_ones()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.DrainTimeout = HangLimit.Duration
        );
        using ClientWebSocket socket = await ConnectAsync(server, "hrana2");
        await SendAsync(socket, Hello);
        await ReceiveAsync(socket);
        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
        await ReceiveAsync(socket);
        await SendAsync(socket, Execute(2, """{"sql":"BEGIN"}"""));
        await ReceiveAsync(socket);

        Task stopped = server.Server.DisposeAsync().AsTask();
        await Poll.UntilAsync(() => server.Server.Database.Machine.Remote.Drain.Begun.IsCancellationRequested);
        foreach (
            string path in (string[])["/api/v1/transactions", "/db/request?tx=begin", "/db/request?tx=begin&commit"]
        )
        {
            string expected = path.EndsWith("commit", StringComparison.Ordinal) ? "200 " : "503 this node is stopping";
            Assert.StartsWith(
                expected,
                await server.Client.PostAsync(path, """["SELECT 1"]"""),
                StringComparison.Ordinal
            );
        }

        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":2}"""));
        await ReceiveAsync(socket);
        List<string?> errors = [];
        foreach (string sql in (string[])["SELECT 1", "BEGIN; SELECT 1; COMMIT", "BEGIN", "CREATE TABLE t(a)"])
        {
            await SendAsync(socket, Request(2, $$"""{"type":"sequence","stream_id":2,"sql":"{{sql}}"}"""));
            errors.Add((string?)(await ReceiveAsync(socket))["error"]?["code"]);
        }

        Assert.Equal([null, null, "SQLITE_BUSY", "SQLITE_BUSY"], errors);
        foreach (string sql in (string[])["CREATE TABLE t(a)", "COMMIT"])
        {
            await SendAsync(socket, Execute(3, $$"""{"sql":"{{sql}}"}"""));
            Assert.Equal("response_ok", (string?)(await ReceiveAsync(socket))["type"]);
        }

        WebSocketReceiveResult end = await socket.ReceiveAsync(new byte[100], Cancellation);
        Assert.Equal(WebSocketCloseStatus.EndpointUnavailable, end.CloseStatus);
        Assert.Equal("this node is stopping", end.CloseStatusDescription);
        await stopped;
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_transaction_ends_with_its_socket()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using (ClientWebSocket socket = await ConnectAsync(server, "hrana2"))
        {
            await SendAsync(socket, Hello);
            await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
            await SendAsync(socket, Execute(2, """{"sql":"CREATE TABLE t(a)"}"""));
            await SendAsync(socket, Execute(3, """{"sql":"BEGIN"}"""));
            await SendAsync(socket, Execute(4, """{"sql":"INSERT INTO t VALUES (1)"}"""));
            for (int answers = 0; answers < 5; answers++)
            {
                Assert.DoesNotContain("error", (string)(await ReceiveAsync(socket))["type"]!, StringComparison.Ordinal);
            }

            Assert.Equal(1, server.Server.Database.Machine.OpenTransactions.Open);
            await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, "", Cancellation);
        }

        await Poll.UntilAsync(() => server.Server.Database.Machine.OpenTransactions.Open == 0);

        Assert.Contains(
            "[[0]]",
            await server.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_token_logs_in_and_its_permissions_hold()
    {
        await secured.SetAsync("reader", "read");
        string token = await secured.AddTokenAsync("reader");
        using ClientWebSocket socket = await ConnectAsync(secured.First, "hrana2");
        await SendAsync(socket, $$"""{"type":"hello","jwt":"{{token}}"}""");
        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
        await SendAsync(socket, Execute(2, """{"sql":"CREATE TABLE t(a)"}"""));

        Assert.Equal("hello_ok", (string?)(await ReceiveAsync(socket))["type"]);
        Assert.Equal("response_ok", (string?)(await ReceiveAsync(socket))["type"]);
        Assert.Equal("SQLITE_AUTH", (string?)(await ReceiveAsync(socket))["error"]!["code"]);

        using ClientWebSocket stranger = await ConnectAsync(secured.First, "hrana2");
        await SendAsync(stranger, Hello);
        Assert.Equal("AUTH_FAILED", (string?)(await ReceiveAsync(stranger))["error"]!["code"]);
    }

    [Fact]
    public async Task A_failed_login_is_reported_although_requests_follow_the_hello()
    {
        using ClientWebSocket socket = await ConnectAsync(secured.First, "hrana3");

        // The request exceeds the sockets' buffers, so it can be sent only if the server keeps reading.
        await SendAsync(socket, """{"type":"hello","jwt":"revoked"}""");
        await SendAsync(socket, Execute(1, $$"""{"sql":"{{new string(' ', 16 << 20)}}"}"""));

        Assert.Equal("AUTH_FAILED", (string?)(await ReceiveAsync(socket))["error"]!["code"]);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, Cancellation);
        Assert.Equal(WebSocketCloseStatus.PolicyViolation, socket.CloseStatus);
    }

    [Fact]
    public async Task Streams_do_not_keep_permissions_that_were_taken_away()
    {
        await secured.SetAsync("writer", "read", "write");
        string hello = $$"""{"type":"hello","jwt":"{{await secured.AddTokenAsync("writer")}}"}""";
        using ClientWebSocket socket = await ConnectAsync(secured.First, "hrana2");
        await SendAsync(socket, hello);
        Assert.Equal("hello_ok", (string?)(await ReceiveAsync(socket))["type"]);
        await SendAsync(socket, Request(1, """{"type":"open_stream","stream_id":1}"""));
        Assert.Equal("response_ok", (string?)(await ReceiveAsync(socket))["type"]);
        await SendAsync(socket, hello);
        Assert.Equal("hello_ok", (string?)(await ReceiveAsync(socket))["type"]);

        await secured.SetAsync("writer", "read");
        await SendAsync(socket, hello);

        Assert.Equal("AUTH_FAILED", (string?)(await ReceiveAsync(socket))["error"]!["code"]);
    }

    /// <summary>coder/websocket, which the Go client uses, replies to pings only while it is reading.</summary>
    [Fact]
    public void A_client_that_answers_no_pings_while_it_is_idle_stays_connected() =>
        Assert.Equal(Timeout.InfiniteTimeSpan, HranaSockets.AcceptContextFor("hrana3").KeepAliveTimeout);

    [Fact]
    public async Task A_baton_belongs_to_the_login_that_it_was_given_to()
    {
        await secured.SetAsync("first", "read");
        await secured.SetAsync("second", "read");
        (string, string) first = SecuredServer.Bearer(await secured.AddTokenAsync("first"));
        (string, string) second = SecuredServer.Bearer(await secured.AddTokenAsync("second"));
        HttpCaller client = secured.First.Client;
        string opened = await client.AskAsync(HttpMethod.Post, "/v2/pipeline", """{"requests":[]}""", headers: first);
        string next = $$"""{"baton":"{{JsonNode.Parse(opened[4..])!["baton"]}}","requests":[]}""";

        string[] answers =
        [
            await client.PostAsync("/v2/pipeline", next),
            await client.AskAsync(HttpMethod.Post, "/v2/pipeline", next, headers: second),
            await client.AskAsync(HttpMethod.Post, "/v2/pipeline", next, headers: first),
        ];
        Assert.Equal(["401", "410", "200"], answers.Select(static answer => answer[..3]));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, "IMMEDIATE")]
    [InlineData(true, "IMMEDIATE")]
    [InlineData(false, "DEFERRED")]
    public async Task Streams_that_wait_for_the_write_lock_leave_the_socket_to_the_holder(
        bool usesFollower,
        string mode
    )
    {
        const int Streams = 200;
        await using SqliteServer leader = await StartLockingAsync(isAlone: !usesFollower);
        await using SqliteServer? follower = usesFollower
            ? await SqliteServer.StartAsync(leader, configure: JoinAsLearner)
            : null;
        using ClientWebSocket socket = await ConnectAsync(follower ?? leader, "hrana3");
        await SendAsync(socket, Hello);
        await ReceiveAsync(socket);

        // Each stream has requests outstanding while it waits. A request's ID is 10 * stream + step.
        for (int stream = 1; stream <= Streams; stream++)
        {
            await SendAsync(socket, Request(10 * stream, $$"""{"type":"open_stream","stream_id":{{stream}}}"""));
            await SendSqlAsync((10 * stream) + 1, $"BEGIN {mode}");
            await SendSqlAsync((10 * stream) + 2, "SELECT count(*) FROM t");
            await SendSqlAsync((10 * stream) + 3, "UPDATE t SET n = n RETURNING n");
        }

        for (int left = 6 * Streams; left > 0; left--)
        {
            JsonNode response = await ReceiveAsync(socket);
            Assert.Null(response["error"]?.ToJsonString());
            if ((int)response["request_id"]! is var id && id % 10 == 3)
            {
                JsonNode read = response["response"]!["result"]!["rows"]![0]![0]!["value"]!;
                await SendSqlAsync(id + 1, $"UPDATE t SET n = {read} + 1");
                await SendSqlAsync(id + 2, "COMMIT");
            }
        }

        Assert.Contains(
            "[[200]]",
            await leader.Client.GetAsync("/db/query?q=SELECT+n+FROM+t"),
            StringComparison.Ordinal
        );

        Task SendSqlAsync(int id, string sql) =>
            SendAsync(
                socket,
                Request(id, $$$"""{"type":"execute","stream_id":{{{id / 10}}},"stmt":{"sql":"{{{sql}}}"}}""")
            );
    }

    [Theory]
    [InlineData("SELECT 1")]
    [InlineData("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i FROM c) SELECT count(*) FROM c")]
    [Trait("Tier", "All")]
    public async Task Closing_a_socket_releases_the_write_lock(string last)
    {
        await using SqliteServer server = await StartLockingAsync(isAlone: true);
        using ClientWebSocket socket = await ConnectAsync(server, "hrana3");
        string open = Request(1, """{"type":"open_stream","stream_id":1}""");
        string[] messages = [Hello, open, Execute(2, """{"sql":"BEGIN"}"""), Execute(3, """{"sql":"DELETE FROM t"}""")];
        foreach (string message in messages)
        {
            await SendAsync(socket, message);
            await ReceiveAsync(socket);
        }

        string busy = await server.Client.PostAsync("/api/v1/transactions?lock&timeout=1ms", "");
        await SendAsync(socket, Execute(4, $$"""{"sql":"{{last}}"}"""));
        ActivityMonitor activity = server.Server.Database.Machine.Queries.Activity;
        await Poll.UntilAsync(() =>
            activity.List(includesSql: true).Any(each => each.Sql.StartsWith(last[..6], StringComparison.Ordinal))
        );
        socket.Abort();
        string written = await server.Client.PostAsync("/db/execute?timeout=30s", """["UPDATE t SET n = 1"]""");
        activity.StopAll(StopReasons.Canceled);

        Assert.Equal(("503", "200"), (busy[..3], written[..3]));
        Assert.Contains("\"rows_affected\":1", written, StringComparison.Ordinal);
        Assert.Contains("database is locked", busy, StringComparison.Ordinal);
    }

    // A leader change ends the lock. A sole voter never steps down, and this learner doesn't give up on it.
    private static void JoinAsLearner(ServerOptions options)
    {
        (options.JoinAs, options.DefaultTimeout) = (MemberKind.Learner, HangLimit.Duration);
        options.ConfigureNode += static node => node.ElectionTimeout = TimeSpan.FromMinutes(1);
    }

    // With the maximum limit, no holder yields on a slow machine.
    private static async Task<SqliteServer> StartLockingAsync(bool isAlone)
    {
        SqliteServer server = await SqliteServer.StartAsync(configure: options =>
        {
            options.DefaultTimeout = HangLimit.Duration;
            if (!isAlone)
            {
                TestServer.BeCalm(options);
            }
        });
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t AS SELECT 0 AS n"]""");
        await server.Server.Database.SetClusterSettingAsync(
            ClusterSetting.WriteLock,
            ClusterSetting.WriteLock.Max,
            default,
            Cancellation
        );
        return server;
    }

    private static string Request(int id, string request) =>
        $$"""{"type":"request","request_id":{{id}},"request":{{request}}}""";

    private static string Execute(int id, string statement) =>
        Request(id, $$"""{"type":"execute","stream_id":1,"stmt":{{statement}}}""");

    private static async Task<ClientWebSocket> ConnectAsync(SqliteServer server, string versions)
    {
        var socket = new ClientWebSocket();
        foreach (string version in versions.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            socket.Options.AddSubProtocol(version);
        }

        await socket.ConnectAsync(new Uri($"ws://{server.Server.Address}/"), Cancellation);
        return socket;
    }

    private static Task SendAsync(ClientWebSocket socket, string message) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(message), WebSocketMessageType.Text, endOfMessage: true, Cancellation);

    private static async Task<JsonNode> ReceiveAsync(ClientWebSocket socket)
    {
        byte[] buffer = new byte[64 * 1024];
        int length = 0;
        WebSocketReceiveResult piece;
        do
        {
            piece = await socket.ReceiveAsync(
                new ArraySegment<byte>(buffer, length, buffer.Length - length),
                Cancellation
            );
            length += piece.Count;
        } while (!piece.EndOfMessage);
        return JsonNode.Parse(buffer.AsSpan(0, length))!;
    }
}
