using Graft.Sqlite;
using Graft.Sqlite.Tests;
using static Graft.Server.Tests.ChangesApiTests;
using static Graft.Server.Tests.WebhookTests;

namespace Graft.Server.Tests;

/// <summary>Tests receivers that keep a copy of tables, and that limit the size of a body.</summary>
[Trait("Tier", "All")]
public sealed class WebhookCopyTests
{
    private const string Create = "CREATE TABLE big(id INTEGER PRIMARY KEY, v)";

    // About 600 kB, which version 0.3.0 sends in two parts.
    private const string Fill =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<100) "
        + "INSERT INTO big(v) SELECT hex(zeroblob(3000)) FROM n";

    [Theory]
    [InlineData(1UL, null)]
    [InlineData(2UL, "orders")]
    public async Task A_copy_survives_migrations_and_a_low_body_limit(ulong seed, string? table)
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartServerAsync();
        using var mirror = new WebhookMirror(receiver);
        receiver.BodyBytesMax = 2500;
        string[] requests = [.. SeededMigrations.Requests(seed)];
        await ExecuteAsync(server, requests[0]);
        await ExecuteAsync(server, "INSERT INTO orders(item) SELECT hex(zeroblob(500)) FROM (VALUES (1), (2), (3))");
        await AddAsync(server, receiver, table is null ? "\"rows\":true" : "\"rows\":true,\"tables\":[\"orders\"]");

        foreach (string[] step in requests.Skip(1).Chunk(2))
        {
            await ExecuteAsync(server, step[0]);
            await ExecuteAsync(server, step[1]);
            await mirror.AssertCatchesUpAsync(server, table);
        }

        Assert.InRange(mirror.Rejected, 1, 6);
    }

    [Fact]
    public async Task An_interrupted_copy_starts_again_and_cannot_be_skipped()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartServerAsync();
        using var mirror = new WebhookMirror(receiver);
        await ExecuteAsync(server, $"{Create}; {Fill}");
        receiver.BodyBytesMax = 100_000;
        Array.ForEach([204, 204, 410], receiver.Statuses.Enqueue);
        await AddAsync(server, receiver, "\"rows\":true");
        await WaitAsync(server, static progress => progress.IsSuspended);

        string paused = await server.Client.PostAsync("/api/v1/webhooks/pause?name=hook");
        string skipped = await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook&from=0");
        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook");

        Assert.Contains("\"rows\":true,\"copying\":true", paused, StringComparison.Ordinal);
        Assert.StartsWith("409 webhook hook hasn't finished its copy", skipped, StringComparison.Ordinal);
        await mirror.AssertCatchesUpAsync(server, table: null);
        await WaitAsync(server, static progress => !progress.NeedsCopy);
        Assert.Equal(1, mirror.Rejected);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_blocked_webhook_of_the_previous_release_continues_and_repeats_the_same_messages(int accepted)
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartServerAsync();
        using var mirror = new WebhookMirror(receiver);
        using var client = new WebhookClient([receiver.Url.Authority], TimeProvider.System);
        await ExecuteAsync(server, $"{Create}; {Fill}");
        var released = new Webhook("hook", "0", receiver.Url.AbsoluteUri, [], "AAAA")
        {
            Cluster = server.Server.Node.Cluster.Value,
        };
        var mixed = new WebhookSender(released, client, new HastyClock(), static () => { })
        {
            IsClusterUpgraded = static () => false,
        };
        int[] blocked = [.. Enumerable.Repeat(204, accepted), 413];
        Array.ForEach([.. blocked, 410, .. blocked], receiver.Statuses.Enqueue);

        await mixed.RunAsync(server.Server.Database.Subscribe, TestContext.Current.CancellationToken);
        await server
            .Server.Node.Group()
            .WriteAsync(
                WebhookCodec.Encode(new WebhookChange.Put(released)),
                default,
                TestContext.Current.CancellationToken
            );
        await mirror.AssertCatchesUpAsync(server, "big");
        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook&from=0");

        await mirror.AssertCatchesUpAsync(server, "big");
        Assert.Null(mixed.NextRevision);
        WebhookPartLimit limit = Assert.Single(server.Server.Database.Machine.Webhooks.Current[0].PartLimits);
        Assert.Equal(new WebhookPartLimit(mixed.Progress.FailedPosition, accepted, 64 << 10), limit);
    }

    [Fact]
    public async Task A_body_limit_that_is_lowered_during_a_transaction_causes_no_duplicates()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartServerAsync();
        using var mirror = new WebhookMirror(receiver);
        using var rewound = new WebhookMirror(receiver);
        receiver.BodyBytesMax = 20_000;
        Array.ForEach([204, 204], receiver.Statuses.Enqueue);
        await AddAsync(server, receiver, "\"rows\":false");

        await ExecuteAsync(server, $"{Create}; {Fill}");
        await mirror.AssertCatchesUpAsync(server, "big");

        // An explicit position repeats the accepted parts too.
        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook&from=0");
        await rewound.AssertCatchesUpAsync(server, "big");
    }

    [Fact]
    public async Task Offsets_identify_accepted_changes_that_are_repeated_in_smaller_parts()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartServerAsync();
        using var mirror = new WebhookMirror(receiver) { UsesOffsets = true };
        Array.ForEach([204, 204, 410], receiver.Statuses.Enqueue);
        await AddAsync(server, receiver, "\"rows\":false");
        await ExecuteAsync(server, $"{Create}; {Fill}");
        await WaitAsync(server, static progress => progress.IsSuspended);

        receiver.BodyBytesMax = 20_000;
        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook");

        await mirror.AssertCatchesUpAsync(server, "big");
    }

    [Fact]
    public void A_webhook_without_limits_has_the_format_and_the_IDs_of_the_previous_release()
    {
        var webhook = new Webhook("h", "0", "", [], "");
        var messages = new WebhookMessageBuilder(webhook);
        var change = new RowChange
        {
            Kind = RowChangeKind.Schema,
            Position = 7,
            Sql = new string('x', 200_000),
        };
        RowChange[] changes = [change, change, change, new() { Kind = RowChangeKind.Commit, Position = 7 }];

        string ids = string.Join(',', changes.Select(each => messages.Add(each)?.Id));

        Assert.Equal(",,msg_0_7_0,msg_0_7_1", ids);
        Assert.Equal("AAFoATAAAAEAAAAAAAAAAAAAAAAAAAAA", WebhookCodec.ToText(webhook));
    }

    [Fact]
    public async Task An_oversized_row_is_reported_at_once_and_arrives_when_the_limit_is_raised()
    {
        await using WebhookReceiver receiver = await WebhookReceiver.StartAsync();
        await using SqliteServer server = await StartServerAsync();
        using var mirror = new WebhookMirror(receiver);
        receiver.BodyBytesMax = 100_000;
        await AddAsync(server, receiver, "\"rows\":false");

        await ExecuteAsync(server, $"{Create}; INSERT INTO big(v) VALUES (1), (hex(zeroblob(60000))), (3)");
        await WaitAsync(server, static progress => progress.Error.Length > 0);
        string list = await server.Client.GetAsync("/api/v1/webhooks");
        receiver.BodyBytesMax = int.MaxValue;
        await server.Client.PostAsync("/api/v1/webhooks/resume?name=hook");

        Assert.Matches(@"""failing"",""stuck"":true.* 120\d{3} bytes for a single change of table big", list);
        await mirror.AssertCatchesUpAsync(server, "big");
    }

    private static Task<SqliteServer> StartServerAsync() =>
        StartAsync(static options => options.WebhookHosts.Add("127.0.0.1"));

    private static async Task AddAsync(SqliteServer server, WebhookReceiver receiver, string fields) =>
        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync(
                "/api/v1/webhooks",
                $$"""{{{fields}},"name":"hook","url":"{{receiver.Url}}"}"""
            ),
            StringComparison.Ordinal
        );
}
