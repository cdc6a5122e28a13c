using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests the stream of row changes over HTTP.</summary>
public sealed class ChangesApiTests
{
    internal static async Task<SqliteServer> StartAsync(Action<ServerOptions>? configure = null)
    {
        SqliteServer server = await SqliteServer.StartAsync(configure: options =>
        {
            options.Replication = ReplicationMode.Effects;
            configure?.Invoke(options);
        });
        await ExecuteAsync(server, "CREATE TABLE t(id INTEGER PRIMARY KEY, v); CREATE TABLE other(v)");
        Assert.StartsWith(
            """200 {"changes":{"max_age_seconds":86400,"max_bytes":1073741824},""",
            await server.Client.PostAsync("/api/v1/settings", """{"changes":true}"""),
            StringComparison.Ordinal
        );
        return server;
    }

    internal static async Task ExecuteAsync(SqliteServer server, string sql)
    {
        SqlWritten written = await server.Server.Database.ExecuteAsync(
            new SqlRequest([new SqlStatement(sql)]),
            cancellation: TestContext.Current.CancellationToken
        );
        Assert.Null(written.Answer.FirstFailure);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("rows=false", "insert")]
    [InlineData("rows=0&from=now", "insert")]
    [InlineData("rows=true&from=now", "reset")]
    public async Task The_parameters_accept_false_and_now(string query, string firstItem)
    {
        await using SqliteServer server = await StartAsync();
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1); UPDATE t SET v = 2");
        using Subscriber subscriber = await Subscriber.OpenAsync(server, query);

        await ExecuteAsync(server, "INSERT INTO other VALUES (1)");

        JsonObject item = (await subscriber.NextAsync())!;
        Assert.Equal(firstItem, (string?)item["op"]);
        Assert.Equal(firstItem is "insert" ? "other" : null, (string?)item["table"]);
        Assert.Equal("400", (await server.Client.GetAsync("/api/v1/changes?rows=never"))[..3]);
        Assert.Equal("400", (await server.Client.GetAsync("/api/v1/log?from=now"))[..3]);
    }

    [Fact]
    public async Task A_copy_and_later_changes_arrive_with_exact_values()
    {
        await using SqliteServer server = await StartAsync();
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 9007199254740993)");
        using Subscriber subscriber = await Subscriber.OpenAsync(server, "table=t&rows");

        await ExecuteAsync(server, "INSERT INTO other VALUES (1); UPDATE t SET id = 2, v = x'00ff'; DELETE FROM t");

        Assert.Equal(
            [
                """{"op":"reset"}""",
                """{"op":"schema","table":"t","object_type":"table","sql":"""
                    + "\"CREATE TABLE t(id INTEGER PRIMARY KEY, v)\"}",
                """{"op":"row","table":"t","rowid":1,"after":{"id":1,"v":{"$integer":"9007199254740993"}}}""",
                """{"op":"commit","changes":3}""",
                """{"op":"update","table":"t","rowid":2,"old_rowid":1,"before":{"id":1,"v":"""
                    + """{"$integer":"9007199254740993"}},"after":{"id":2,"v":{"$blob":"AP8="}}}""",
                """{"op":"delete","table":"t","rowid":2,"before":{"id":2,"v":{"$blob":"AP8="}}}""",
                """{"op":"commit","changes":2}""",
            ],
            await subscriber.TakeAsync(7)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_browser_resumes_after_any_event_without_gaps_or_duplicates()
    {
        await using SqliteServer server = await StartAsync();
        using Subscriber first = await Subscriber.OpenAsync(server, "table=t", Subscriber.Events);
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)");
        await ExecuteAsync(server, "INSERT INTO other VALUES (1)");
        await ExecuteAsync(server, "DELETE FROM t WHERE id < 3; DROP TABLE t");
        (List<string> items, List<string> ids) = ([], []);
        for (int i = 0; i < 8; i++)
        {
            items.AddRange(await first.TakeAsync(1));
            ids.Add(first.LastEventId);
        }

        for (int i = 1; i < items.Count; i++)
        {
            using Subscriber resumed = await Subscriber.OpenAsync(
                server,
                "table=t&from=0",
                Subscriber.Events,
                ("Last-Event-ID", ids[i - 1])
            );

            Assert.Equal(items[i..], await resumed.TakeAsync(items.Count - i));
            Assert.Equal(ids[^1], resumed.LastEventId);
        }
    }

    [Fact]
    public async Task A_browser_resumes_inside_the_oldest_transaction()
    {
        await using SqliteServer server = await StartAsync();
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1), (2, 2)");
        using Subscriber first = await Subscriber.OpenAsync(server, "from=0", Subscriber.Events);
        await first.TakeAsync(1);

        using Subscriber resumed = await Subscriber.OpenAsync(
            server,
            "from=0",
            Subscriber.Events,
            ("Last-Event-ID", first.LastEventId)
        );

        Assert.Equal(await first.TakeAsync(2), await resumed.TakeAsync(2));
    }

    [Fact]
    public void A_resumed_stream_starts_with_the_clients_event_id()
    {
        var output = new ArrayBufferWriter<byte>();

        new ChangeWriter(isEventStream: true, ValueEncoding.Lossless, includesRows: false, new(10, 3, 11)).WriteStart(
            output
        );

        Assert.Equal("retry: 1000\nid: 10.3.11\n\n", Encoding.UTF8.GetString(output.WrittenSpan));
    }

    [Fact]
    public async Task A_throttled_browser_retries_after_the_delay_with_its_event_id()
    {
        using var body = new MemoryStream();
        var context = new DefaultHttpContext();
        (context.Request.Method, context.Request.Path, context.Response.Body) = ("GET", "/api/v1/changes", body);
        context.Request.Headers.Accept = "text/event-stream";
        context.Request.Headers["Last-Event-ID"] = "10.3.11";
        context.Response.Headers.RetryAfter = "5";

        await Failures.RespondAsync(context, new RequestRefusedException(429, "too many logins"), new NodeNameTable());
        await context.Response.BodyWriter.FlushAsync(TestContext.Current.CancellationToken);

        Assert.Equal(200, context.Response.StatusCode);
        Assert.StartsWith(
            "retry: 5000\nid: 10.3.11\nevent: error\n",
            Encoding.UTF8.GetString(body.ToArray()),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_witness_refuses_streams_and_webhooks()
    {
        await using SqliteServer server = await StartAsync(TestServer.BeCalm);
        await using SqliteServer witness = await SqliteServer.StartAsync(server, configure: static options =>
            options.JoinAs = MemberKind.Witness
        );

        foreach (string path in (string[])["/api/v1/changes", "/api/v1/webhooks"])
        {
            Assert.StartsWith(
                "503 this node is a witness",
                await witness.Client.GetAsync(path),
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task A_browser_does_not_resume_inside_a_transaction_of_another_history()
    {
        await using SqliteServer server = await StartAsync();
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1)");
        using Subscriber first = await Subscriber.OpenAsync(server, "table=t&from=0", Subscriber.Events);
        await first.TakeAsync(2);
        await ExecuteAsync(server, "INSERT INTO t VALUES (2, 2)");
        await first.TakeAsync(1);
        ChangeEventId id = ChangeEventId.Parse(first.LastEventId)!.Value;

        using Subscriber lost = await Subscriber.OpenAsync(
            server,
            "table=t",
            Subscriber.Events,
            ("Last-Event-ID", (id with { Transaction = id.Transaction + 1 }).ToString())
        );

        Assert.Equal(HttpStatusCode.Gone, lost.Response.StatusCode);
    }

    [Fact]
    public void A_browser_that_resumes_inside_a_transaction_receives_the_reset_of_a_load()
    {
        var start = new ChangeEventId(Position: 10, Count: 3, Transaction: 11);
        var writer = new ChangeWriter(isEventStream: true, ValueEncoding.Lossless, includesRows: false, start);
        var output = new ArrayBufferWriter<byte>();

        writer.Write(output, new RowChange { Kind = RowChangeKind.Reset, Position = 50 });

        Assert.StartsWith(
            "id: 10.1.50\ndata: {\"op\":\"reset\"",
            Encoding.UTF8.GetString(output.WrittenSpan),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_browser_with_an_unusable_position_gets_a_new_copy_only_if_it_asked_for_rows()
    {
        await using SqliteServer server = await StartAsync();

        using Subscriber refused = await Subscriber.OpenAsync(
            server,
            "table=t",
            Subscriber.Events,
            ("Last-Event-ID", "7.2.8")
        );
        using Subscriber copied = await Subscriber.OpenAsync(
            server,
            "table=t&rows",
            Subscriber.Events,
            ("Last-Event-ID", "7.2.8")
        );

        Assert.Equal(HttpStatusCode.Gone, refused.Response.StatusCode);
        Assert.Equal(["""{"op":"reset"}"""], await copied.TakeAsync(1));
        Assert.Empty(copied.LastEventId);
    }

    [Fact]
    public async Task Beyond_the_limit_a_browser_is_told_to_retry_and_shutdown_ends_the_open_streams()
    {
        await using SqliteServer server = await StartAsync(static options =>
            (options.HttpConnectionsMax, options.DrainTimeout) = (7, TimeSpan.FromHours(1))
        );
        using Subscriber open = await Subscriber.OpenAsync(server, "");

        using Subscriber lines = await Subscriber.OpenAsync(server, "");
        using Subscriber browser = await Subscriber.OpenAsync(server, "", Subscriber.Events);
        JsonObject? retry = await browser.NextAsync();
        await server.Server.DisposeAsync();

        Assert.Equal(HttpStatusCode.ServiceUnavailable, lines.Response.StatusCode);
        Assert.Equal((HttpStatusCode.OK, "unavailable"), (browser.Response.StatusCode, (string?)retry!["code"]));
        Assert.Equal(
            ["""{"op":"error","code":"unavailable","error":"this node is stopping"}"""],
            await open.TakeAsync(1)
        );
        Assert.Null(await open.NextAsync());
    }

    [Fact]
    public async Task Invalid_requests_are_refused_and_turning_changes_off_ends_a_stream()
    {
        await using SqliteServer server = await StartAsync();
        using Subscriber open = await Subscriber.OpenAsync(server, "");

        foreach (string value in (string[])["1", """{"max_bytes":1}""", """{"max_age_seconds":-1}""", """{"age":1}"""])
        {
            Assert.Equal(
                "400",
                (await server.Client.PostAsync("/api/v1/settings", $$"""{"changes":{{value}}}"""))[..3]
            );
        }

        Assert.Equal("404", (await server.Client.GetAsync("/api/v1/changes?table=none"))[..3]);
        Assert.Equal("400", (await server.Client.GetAsync("/api/v1/changes?tables=t"))[..3]);
        await server.Client.PostAsync("/api/v1/settings", """{"changes":false}""");
        Assert.Equal("disabled", (string?)(await open.NextAsync())!["code"]);
        Assert.Equal("409", (await server.Client.GetAsync("/api/v1/changes"))[..3]);
    }

    [Fact]
    public async Task No_change_is_sent_after_the_token_or_the_permission_is_revoked()
    {
        await using var cluster = new SecuredServer();
        await cluster.InitializeAsync();
        await ExecuteAsync(cluster.First, "CREATE TABLE t(v); CREATE TABLE other(v)");
        await cluster.First.Server.Database.SetChangeRetentionAsync(
            ChangeRetention.Default,
            default,
            TestContext.Current.CancellationToken
        );
        await cluster.SetAsync("ann", "read");
        await cluster.SetAsync("bob", "read");
        using Subscriber ann = await Subscriber.OpenAsync(
            cluster.First,
            "",
            SecuredServer.Bearer(await cluster.AddTokenAsync("ann"))
        );
        using Subscriber bob = await Subscriber.OpenAsync(
            cluster.First,
            "",
            SecuredServer.Bearer(await cluster.AddTokenAsync("bob"))
        );

        await cluster.ChangeAsync(static list => new AccountChange.RevokeToken(
            list.Revision,
            list.Tokens.Values.Single(static token => token.User == "ann").Id
        ));
        await cluster.SetAsync("bob", "read:other");
        await ExecuteAsync(cluster.First, "INSERT INTO t VALUES (1); INSERT INTO other VALUES (2)");

        Assert.Equal("unauthorized", (string?)(await ann.NextAsync())!["code"]);
        Assert.Equal(
            ["""{"op":"insert","table":"other","rowid":1,"after":{"v":2}}""", """{"op":"commit","changes":1}"""],
            await bob.TakeAsync(2)
        );
    }

    [Fact]
    public async Task A_client_that_accepts_no_data_is_dropped()
    {
        await using SqliteServer server = await StartAsync();
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, randomblob(100000))");
        await using ChangeSubscription subscription = server.Server.Database.Subscribe(
            new ChangeStreamOptions { From = 0 }
        );
        var clock = new HastyClock();
        var writer = new ChangeWriter(isEventStream: false, ValueEncoding.Lossless, includesRows: false, default);

        // An accepted piece would restart the timeout in real time, so the pipe must block the first one.
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var stream = new ChangeStream(subscription, writer, pipe.Writer, clock);

        bool hasEndedCleanly = await stream.RunAsync(
            await subscription.NextAsync(default, TestContext.Current.CancellationToken),
            TestContext.Current.CancellationToken
        );

        Assert.False(hasEndedCleanly);
        Assert.Equal(ChangeStream.SendTimeout, clock.Waits[0]);
    }
}
