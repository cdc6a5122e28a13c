using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Testing;
using static Graft.Server.Tests.ChangesApiTests;

namespace Graft.Server.Tests;

/// <summary>Tests webhooks against receivers on loopback.</summary>
public sealed class WebhookTests
{
    [Fact]
    [Trait("Tier", "All")]
    public async Task Transactions_arrive_signed_in_order_and_in_bounded_parts()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync(static options => options.WebhookHosts.Add("127.0.0.1"));
        string old = await AddAsync(server, receiver);
        await server.Client.PostAsync("/api/v1/webhooks/pause?name=hook");
        string secret = SecretOf(await server.Client.PostAsync("/api/v1/webhooks/rotate?name=hook"));

        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 'a'); INSERT INTO other VALUES (1)");
        await ExecuteAsync(server, "INSERT INTO t VALUES (2, zeroblob(300000)), (3, zeroblob(300000))");
        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook");
        WebhookReceiver.Request[] all =
        [
            await receiver.NextAsync(),
            await receiver.NextAsync(),
            await receiver.NextAsync(),
        ];

        Assert.Equal(
            ["0 true 1", "0 false 2", "1 true 3"],
            all.Select(static request => JsonNode.Parse(request.Body)!["data"]!)
                .Select(static data => $"{data["part"]} {data["last"]} {data["changes"]!.AsArray().Single()!["rowid"]}")
        );
        Assert.Distinct(all.Select(static request => request.Id), StringComparer.Ordinal);
        Assert.All(all, request => Assert.Equal($"{Sign(secret, request)} {Sign(old, request)}", request.Signatures));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_named_database_has_its_own_queue_webhooks_and_streams_until_it_is_dropped()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync(static options => options.WebhookHosts.Add("127.0.0.1"));
        await CreateAsync();
        await PostAsync("/dev/shop/api/v1/webhooks", $$"""{"name":"hook","url":"{{receiver.Url}}"}""");
        using Subscriber subscriber = await Subscriber.OpenAsync(server, "database=shop");

        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 'of default')");
        await PostAsync("/dev/shop/db/execute?queue&wait", """["INSERT INTO t VALUES ('of shop')"]""");

        Assert.Matches("of shop", (await receiver.NextAsync()).Body);
        Assert.Matches("of shop", (await subscriber.TakeAsync(1))[0]);
        JsonNode position = (await subscriber.NextAsync())!["position"]!;
        Assert.Matches("^200", await server.Client.AskAsync(HttpMethod.Delete, "/v1/namespaces/shop"));
        Assert.Matches("database_dropped", (await subscriber.TakeAsync(1))[0]);
        await CreateAsync();
        Assert.Matches("^410", await server.Client.GetAsync($"/dev/shop/api/v1/changes?from={position}"));

        async Task CreateAsync()
        {
            await PostAsync("/v1/namespaces/shop/create", "");
            await PostAsync("/dev/shop/db/execute", """["CREATE TABLE t(v)"]""");
            await PostAsync("/dev/shop/api/v1/settings", """{"changes":true}""");
        }

        async Task PostAsync(string path, string body) =>
            Assert.Matches("^200", await server.Client.PostAsync(path, body));
    }

    [Fact]
    public async Task A_failed_message_is_repeated_unchanged_with_backoff_and_no_redirect_is_followed()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync();
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1)");
        await ExecuteAsync(server, "INSERT INTO t VALUES (2, 2)");
        Array.ForEach([500, 307, 429, 204, 410], receiver.Statuses.Enqueue);
        using var client = new WebhookClient([receiver.Url.Authority], TimeProvider.System);
        var clock = new HastyClock();
        var sender = new WebhookSender(
            new Webhook("hook", "0", receiver.Url.AbsoluteUri, ["t"], "AAAA"),
            client,
            clock,
            static () => { }
        );

        await sender.RunAsync(server.Server.Database.Subscribe, TestContext.Current.CancellationToken);

        WebhookReceiver.Request first = await receiver.NextAsync();
        for (int retry = 0; retry < 3; retry++)
        {
            WebhookReceiver.Request again = await receiver.NextAsync();
            Assert.Equal(("/hook", first.Id, first.Body), (again.Path, again.Id, again.Body));
        }

        Assert.Equal([1, 2, 90], clock.Waits.Select(static wait => Math.Ceiling(wait.TotalSeconds)));
        Assert.Equal((long)JsonNode.Parse(first.Body)!["data"]!["position"]!, sender.Progress.Position);
        Assert.True(sender.Progress.IsSuspended);
        Assert.Equal(
            (DateTimeOffset)JsonNode.Parse((await receiver.NextAsync()).Body)!["timestamp"]!,
            sender.Progress.PendingSince
        );
    }

    [Fact]
    public async Task A_webhook_from_position_zero_is_not_resumed_across_a_gap()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync(static options => options.WebhookHosts.Add("127.0.0.1"));
        await server.Client.PostAsync("/api/v1/settings", """{"changes":{"max_bytes":65536}}""");
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1)");
        receiver.Statuses.Enqueue(410);
        await server.Client.PostAsync("/api/v1/webhooks", $$"""{"name":"hook","url":"{{receiver.Url}}","from":0}""");
        Assert.Contains("\"rowid\":1,", (await receiver.NextAsync()).Body, StringComparison.Ordinal);
        await WaitAsync(server, static progress => progress.IsSuspended);

        for (int i = 0; i < 4; i++)
        {
            await ExecuteAsync(server, "INSERT INTO t(v) VALUES (zeroblob(25000))");
        }

        Assert.StartsWith(
            "409 the changes after position",
            await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_lack_of_memory_delays_a_webhook_without_suspending_it()
    {
        using var client = new WebhookClient([], TimeProvider.System);
        using var stop = new CancellationTokenSource();
        var clock = new HastyClock();
        var sender = new WebhookSender(new Webhook("hook", "0", "", [], ""), client, clock, static () => { });
        int attempts = 0;

        await sender.RunAsync(Subscribe, stop.Token);

        Assert.Equal([1, 2], clock.Waits.Select(static wait => wait.TotalSeconds));
        Assert.Contains("needs more memory", sender.Progress.Error, StringComparison.Ordinal);
        Assert.False(sender.Progress.IsSuspended);

        ChangeSubscription Subscribe(ChangeStreamOptions _)
        {
            if (++attempts < 3)
            {
                new HeapLimit(0, static _ => 0, TimeProvider.System).Reserve(1).Dispose();
            }

            stop.Cancel();
            throw new OperationCanceledException();
        }
    }

    [Fact]
    public async Task A_repeated_read_failure_is_reported_until_a_read_succeeds_and_catching_up_clears_the_lag()
    {
        using var client = new WebhookClient([], TimeProvider.System);
        using var stop = new CancellationTokenSource();
        var behind = new WebhookProgress(10) { PendingSince = DateTimeOffset.UnixEpoch };
        var hook = new Webhook("hook", "0", "", [], "") { Cluster = 1, Progress = behind };
        var sender = new WebhookSender(hook, client, new HastyClock(), static () => { });
        List<string> errors = [];

        await sender.RunAsync(options => new ChangeSubscription(options, ReadAsync), stop.Token);

        Assert.Equal(["", "", "the leader can't read the row changes: busy", ""], errors);
        Assert.Equal(new WebhookProgress(10), sender.Progress);

        async ValueTask<ReadOnlyMemory<byte>> ReadAsync(
            byte[] query,
            ReadConsistency consistency,
            TimeSpan wait,
            CancellationToken cancellation
        )
        {
            Webhook current = hook with { Progress = sender.Progress };
            errors.Add(WebhookStatus.Of(current, new ClusterId(1), 10, DateTimeOffset.UnixEpoch).Error);
            await (errors.Count == 4 ? stop.CancelAsync() : Task.CompletedTask);
            cancellation.ThrowIfCancellationRequested();
            return errors.Count < 3
                ? throw new OverloadedException("busy", default)
                : new ChangePage { Next = 10, IsCaughtUp = true }.Encode();
        }
    }

    [Theory]
    [InlineData(86_400, 1, 299, "active")]
    [InlineData(86_400, 1, 300, "lagging")]
    [InlineData(60, 1, 29, "active")]
    [InlineData(60, 1, 30, "lagging")]
    [InlineData(86_400, 1_000_000, 49, "active")]
    [InlineData(86_400, 1_000_000, 50, "lagging")]
    [InlineData(1, 1, 14, "active")]
    public void A_slow_webhook_is_stuck_before_the_retention_overtakes_it(int age, long bytes, int lag, string state)
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddDays(1);
        var progress = new WebhookProgress(10) { PendingSince = now.AddSeconds(-lag) };
        Webhook stored = WebhookCodec.Parse(
            WebhookCodec.ToText(new Webhook("hook", "0", "", [], "") { Cluster = 1, Progress = progress })
        );
        TimeSpan limit = WebhookStatus.LagLimit(
            new ChangeRetention(TimeSpan.FromSeconds(age), 1_000_000),
            new ChangeStatistics(10, 20, bytes, now.AddSeconds(-100), 0, 0),
            now
        );

        var status = WebhookStatus.Of(stored, new ClusterId(1), 10, now, limit);

        Assert.Equal(
            (state, state is "lagging", TimeSpan.FromSeconds(lag)),
            (status.State, status.IsStuck, status.Lag)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_stopped_webhook_raises_the_alert_and_no_report_contains_a_secret()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync(static options => options.WebhookHosts.Add("127.0.0.1"));
        string secret = await AddAsync(server, receiver);
        receiver.Statuses.Enqueue(410);

        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1)");
        await WaitAsync(server, static progress => progress.IsSuspended);

        string all = "";
        foreach (
            string path in (string[])
                ["/api/v1/webhooks", "/metrics", "/status", "/api/v1/log?from=1", "/db/backup?fmt=sql", "/db/backup"]
        )
        {
            all += await server.Client.GetAsync(path);
        }

        Assert.Contains("\"state\":\"stopped\",\"stuck\":true", all, StringComparison.Ordinal);
        Assert.Matches(@"\ngraft_webhooks_stuck(\{.*\})? 1\n", all);
        Assert.Matches(@"\ngraft_webhooks_lag_seconds(\{.*\})? 0\n", all);
        Assert.DoesNotContain(secret["whsec_".Length..], all, StringComparison.Ordinal);
        Assert.DoesNotContain("confidential", all, StringComparison.Ordinal);
        Assert.DoesNotContain("webhook hook", all, StringComparison.Ordinal);

        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook");
        Assert.Equal((await receiver.NextAsync()).Id, (await receiver.NextAsync()).Id);
    }

    [Fact]
    public async Task A_webhook_that_the_previous_leader_reports_as_stopped_sends_nothing()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync(static options => options.WebhookHosts.Add("127.0.0.1"));
        await AddAsync(server, receiver);
        await ExecuteAsync(server, "INSERT INTO t VALUES (1, 1)");
        await receiver.NextAsync();
        Webhook hook = server.Server.Database.Machine.Webhooks.Current[0];
        var stopped = new WebhookProgress(long.MaxValue) { IsSuspended = true, Error = "gone" };

        await server
            .Server.Node.Group()
            .WriteAsync(
                WebhookCodec.Encode(new WebhookChange.Report([(hook.Name, hook.Id, hook.Revision, stopped)])),
                default,
                TestContext.Current.CancellationToken
            );
        SecretOf(await server.Client.PostAsync("/api/v1/webhooks", $$"""{"name":"next","url":"{{receiver.Url}}"}"""));

        // The first message of the second webhook shows that the leader has seen the report.
        foreach (string table in (string[])["other", "t", "t", "t"])
        {
            await ExecuteAsync(server, $"INSERT INTO {table}(v) VALUES (1)");
            Assert.Equal("next", (string?)JsonNode.Parse((await receiver.NextAsync()).Body)!["data"]!["webhook"]);
        }
    }

    [Fact]
    public async Task A_host_that_was_not_allowed_is_neither_accepted_nor_called()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartAsync();
        using var client = new WebhookClient([], TimeProvider.System);

        string response = await server.Client.PostAsync(
            "/api/v1/webhooks",
            $$"""{"name":"hook","url":"{{receiver.Url}}"}"""
        );
        WebhookFailure? failure = await client.SendAsync(
            new Webhook("hook", "0", receiver.Url.AbsoluteUri, [], "AAAA"),
            new WebhookMessage("msg", 1, default),
            TestContext.Current.CancellationToken
        );

        Assert.StartsWith("409 this node may not call", response, StringComparison.Ordinal);
        Assert.Contains("--webhook-host", failure!.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_closed_connection_is_retried_at_once()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        using var client = new WebhookClient([receiver.Url.Authority], TimeProvider.System);
        receiver.Statuses.Enqueue(-1);

        WebhookFailure? failure = await client.SendAsync(
            new Webhook("hook", "0", receiver.Url.AbsoluteUri, [], "AAAA"),
            new WebhookMessage("msg", 1, "{}"u8.ToArray()),
            TestContext.Current.CancellationToken
        );

        Assert.Null(failure);
    }

    // Only compares strings.
    [Theory]
    [InlineData("hooks.example", "https://HOOKS.example:8443/a", true)]
    [InlineData("hooks.example:443", "https://hooks.example/a", true)]
    [InlineData("hooks.example:443", "http://hooks.example/a", false)]
    [InlineData("hooks.example", "https://hooks.example.other.example/", false)]
    [InlineData("hooks.example", "https://other.example/hooks.example", false)]
    [InlineData("hooks.example", "https://hooks.example@other.example/", false)]
    [InlineData("hooks.example", "https://other.example#@hooks.example/", false)]
    [InlineData("[::1]:9000", "http://[::1]:9000/", true)]
    [InlineData("*", "https://hooks.example/", false)]
    public void An_entry_allows_exactly_its_host_and_port(string entry, string text, bool isAllowed) =>
        Assert.Equal(isAllowed, WebhookAllowList.Allows([entry], new Uri(text)));

    [Fact]
    public void A_webhook_is_stuck_after_five_minutes_when_overtaken_and_in_a_copied_cluster()
    {
        DateTimeOffset start = DateTimeOffset.UnixEpoch;
        var failing = new Webhook("hook", "0", "", [], "")
        {
            Cluster = 1,
            Progress = new WebhookProgress(10)
            {
                Error = "failed",
                FailingSince = start,
                FailedPosition = 20,
            },
        };

        Assert.False(WebhookStatus.Of(failing, new ClusterId(1), 10, start.AddMinutes(4)).IsStuck);
        Assert.True(WebhookStatus.Of(failing, new ClusterId(1), 10, start.AddMinutes(5)).IsStuck);
        Assert.True(WebhookStatus.Of(failing, new ClusterId(1), 30, start).IsStuck);
        Assert.Equal("stopped", WebhookStatus.Of(failing, new ClusterId(2), 10, start).State);
    }

    internal static async Task WaitAsync(SqliteServer server, Func<WebhookProgress, bool> holds)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        WebhookStore store = server.Server.Database.Machine.Webhooks;
        for (Task next = store.Next; !store.Current.Any(each => holds(each.Progress)); next = store.Next)
        {
            await next.WaitAsync(bound.Token);
        }
    }

    private static async Task<string> AddAsync(SqliteServer server, WebhookReceiver receiver) =>
        SecretOf(
            await server.Client.PostAsync(
                "/api/v1/webhooks",
                $$"""{"name":"hook","url":"{{receiver.Url}}","tables":["t"]}"""
            )
        );

    private static string SecretOf(string response)
    {
        Assert.StartsWith("200 ", response, StringComparison.Ordinal);
        return (string)JsonNode.Parse(response[4..])!["secret"]!;
    }

    private static string Sign(string secret, WebhookReceiver.Request request) =>
        "v1,"
        + Convert.ToBase64String(
            HMACSHA256.HashData(
                Convert.FromBase64String(secret["whsec_".Length..]),
                Encoding.UTF8.GetBytes($"{request.Id}.{request.Timestamp}.{request.Body}")
            )
        );
}
