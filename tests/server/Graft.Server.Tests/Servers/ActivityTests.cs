using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests listing, canceling and time-limiting work over HTTP.</summary>
[Trait("Tier", "All")]
public sealed class ActivityTests
{
    private const string Endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
    private const string Body = $"[\"{Endless}\"]";
    private const string Path = "/api/v1/activity?timeout=90s";

    [Theory]
    [InlineData("write", "/db/execute?timeout=1h")]
    [InlineData("query", "/db/query?timeout=1h&db_timeout=1h")]
    [InlineData("query", "/db/query?timeout=1h&db_timeout=1h&format=ndjson")]
    [InlineData("transaction", "/db/execute?timeout=1h")]
    public async Task Canceled_work_fails_and_the_node_continues(string kind, string path)
    {
        await using SqliteServer server = await StartAsync();
        if (kind == "transaction")
        {
            JsonNode begun = Parse(await server.Client.PostAsync("/api/v1/transactions?idle=10m"));
            path += $"&tx={begun["transaction"]}";
        }

        Task<string> work = server.Client.PostAsync(path, Body);
        SqlActivity running = await FindAsync(server);
        JsonNode canceled = Parse(await server.Client.AskAsync(HttpMethod.Delete, $"{Path}&id={running.Id}"));

        Assert.Equal(kind, (string?)canceled["kind"]);
        Assert.Contains(StopReasons.Canceled.Message, await work, StringComparison.Ordinal);
        Assert.StartsWith(
            "409",
            await server.Client.AskAsync(HttpMethod.Delete, $"{Path}&id={running.Id}"),
            StringComparison.Ordinal
        );
        await WriteAsync(server);
    }

    [Theory]
    [InlineData("")]
    [InlineData("&step_budget=100000000")]
    public async Task A_waiting_write_stops_an_endless_one_whose_retry_gets_the_same_error(string option)
    {
        await using SqliteServer server = await StartAsync();
        Parse(await server.Client.PostAsync("/api/v1/settings?timeout=90s", """{"write_time_limit":"1ms"}"""));
        JsonNode? session = Parse(await server.Client.PostAsync("/api/v1/sessions?timeout=90s"))["session"];
        Task<string> SendAsync() =>
            server.Client.AskAsync(
                HttpMethod.Post,
                $"/db/execute?timeout=1h{option}",
                Body,
                headers: ("Idempotency-Key", $"{session}/1")
            );
        Task<string> endless = SendAsync();
        await FindAsync(server);

        // The waiter may start while it still counts as waiting, and must not be stopped on its own behalf.
        await WriteAsync(server, "&time_limit=1h");

        Assert.Contains("kept other writes waiting for 0.001s", await endless, StringComparison.Ordinal);
        Assert.Equal(await endless, await SendAsync());
    }

    [Fact]
    public async Task A_writes_own_retry_is_not_a_waiter()
    {
        await using SqliteServer server = await StartAsync();
        JsonNode? session = Parse(await server.Client.PostAsync("/api/v1/sessions?timeout=90s"))["session"];
        Task<string> SendAsync() =>
            server.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute?timeout=1h",
                Body,
                headers: ("Idempotency-Key", $"{session}/1")
            );
        Task<string> first = SendAsync();
        SqlActivity running = await FindAsync(server);

        Task<string> retry = SendAsync();
        await Poll.UntilAsync(async () => (await server.Server.Node.Group().StatusAsync()).Execution?.QueueLength >= 2);
        bool areWaiting = server.Server.Database.Machine.Activity.AreWritesWaiting;

        Assert.True(server.Server.Database.Cancel(running.Id));
        Assert.False(areWaiting);
        Assert.Equal(await first, await retry);
    }

    [Fact]
    public async Task Only_the_owner_and_administrators_see_the_SQL_and_cancel_through_any_node()
    {
        await using var cluster = new SecuredServer();
        await cluster.InitializeAsync();
        await cluster.SetAsync("ann", "read", "write");
        await cluster.SetAsync("bob", "read", "write");
        await cluster.SetAsync("root", "admin");
        (string ann, string bob, string root) = (
            await cluster.AddTokenAsync("ann"),
            await cluster.AddTokenAsync("bob"),
            await cluster.AddTokenAsync("root")
        );
        SqliteServer other = await cluster.AddServerAsync();
        await using SqlTransaction transaction = await other.Server.Database.BeginAsync(
            new SqlTransactionOptions { User = "ann", IdleMax = HangLimit.Duration },
            HangLimit.Duration,
            TestContext.Current.CancellationToken
        );
        await transaction.ExecuteAsync(
            new SqlRequest([new SqlStatement("SELECT 7")]),
            1000,
            TestContext.Current.CancellationToken
        );
        string id = other.Server.Database.ListActivity().Single(static each => each.User == "ann").Id;
        Task<string> AskAsync(HttpMethod method, string token) =>
            cluster.First.Client.AskAsync(
                method,
                method == HttpMethod.Delete ? $"{Path}&id={id}" : Path,
                headers: SecuredServer.Bearer(token)
            );
        Task<string> ListAsync(string token) =>
            Poll.UntilAsync(() => AskAsync(HttpMethod.Get, token), text => text.Contains(id, StringComparison.Ordinal));

        Assert.Contains("SELECT 7", await ListAsync(ann), StringComparison.Ordinal);
        Assert.Contains("SELECT 7", await ListAsync(root), StringComparison.Ordinal);
        Assert.DoesNotContain("SELECT 7", await ListAsync(bob), StringComparison.Ordinal);
        Assert.StartsWith("403", await AskAsync(HttpMethod.Delete, bob), StringComparison.Ordinal);
        Assert.StartsWith("200", await AskAsync(HttpMethod.Delete, ann), StringComparison.Ordinal);
        await Assert.ThrowsAsync<TransactionRefusedException>(async () =>
            await transaction.CommitAsync(default, TestContext.Current.CancellationToken)
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_locking_transaction_stops_an_endless_write_or_holder(bool isHolder)
    {
        await using SqliteServer server = await StartAsync();
        await WriteAsync(server);
        Parse(await server.Client.PostAsync("/api/v1/settings", """{"write_lock":"10m"}"""));
        Parse(await server.Client.PostAsync("/api/v1/settings", """{"write_time_limit":"1ms"}"""));
        const string Locking = "/db/execute?timeout=1h&lock&tx=begin";
        Task<string> endless = server.Client.PostAsync(
            isHolder ? Locking : "/db/execute?timeout=1h",
            $"[\"INSERT INTO t {Endless}\"]"
        );
        SqlActivity running = await FindAsync(server);

        string next = await server.Client.PostAsync($"{Locking}&time_limit=1h", """["INSERT INTO t VALUES (1)"]""");

        Assert.Equal(isHolder ? "holding lock" : "running", running.State);
        Assert.Contains("kept other writes waiting", await endless, StringComparison.Ordinal);
        Assert.Contains("rows_affected", next, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_setting_does_not_wait_for_the_endless_statement_of_a_holder()
    {
        await using SqliteServer server = await StartAsync();
        await WriteAsync(server);
        Task<string> endless = server.Client.PostAsync("/db/execute?timeout=1h&lock&tx=begin", Body);
        SqlActivity running = await FindAsync(server);

        Parse(await server.Client.PostAsync("/api/v1/settings", """{"write_lock":"10m"}"""));

        Assert.Equal("holding lock", (await FindAsync(server)).State);
        Assert.True(server.Server.Database.Machine.Transactions.Activity.Cancel(running.Id));
        Assert.Contains("canceled", await endless, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_time_limit_includes_the_pauses_of_a_holder()
    {
        await using SqliteServer server = await StartAsync();
        await WriteAsync(server);
        Parse(await server.Client.PostAsync("/api/v1/settings", """{"write_lock":"10m"}"""));
        Parse(await server.Client.PostAsync("/api/v1/settings", """{"write_time_limit":"1ms"}"""));
        const string Insert = """["INSERT INTO t VALUES (1)"]""";
        Parse(await server.Client.PostAsync("/db/execute?timeout=1h&lock&tx=begin&idle=10m", Insert));

        string next = await server.Client.PostAsync("/db/execute?timeout=5m&time_limit=1h", Insert);

        Assert.Contains("rows_affected", next, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_endless_queued_write_keeps_its_step_budget()
    {
        await using SqliteServer server = await StartAsync();

        string response = await server.Client.PostAsync("/db/execute?queue&wait&timeout=1h", Body);

        Assert.Contains("too expensive", response, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_limits_are_refused()
    {
        await using SqliteServer server = await StartAsync();

        string[] responses =
        [
            await server.Client.PostAsync("/db/execute?time_limit=2h", Body),
            await server.Client.PostAsync("/db/execute?time_limit=-1s", Body),
            await server.Client.PostAsync("/db/execute?time_limit=1m&step_budget=5000", Body),
            await server.Client.PostAsync("/api/v1/settings", """{"write_time_limit":60}"""),
            await server.Client.PostAsync("/api/v1/settings", """{"write_lock":"-1s"}"""),
            await server.Client.AskAsync(HttpMethod.Delete, Path),
        ];

        Assert.All(responses, static response => Assert.StartsWith("400", response, StringComparison.Ordinal));
    }

    private static Task<SqliteServer> StartAsync() =>
        SqliteServer.StartAsync(configure: static options =>
            (options.Replication, options.DefaultTimeout) = (ReplicationMode.Effects, HangLimit.Duration)
        );

    private static async Task WriteAsync(SqliteServer server, string option = "") =>
        Assert.DoesNotContain(
            "error",
            Parse(await server.Client.PostAsync($"/db/execute?timeout=1h{option}", """["CREATE TABLE t(a)"]"""))
                .ToJsonString(),
            StringComparison.Ordinal
        );

    private static async Task<SqlActivity> FindAsync(SqliteServer server) =>
        (
            await Poll.UntilAsync(
                () =>
                    Task.FromResult(
                        server
                            .Server.Database.ListActivity()
                            .FirstOrDefault(static each => each.Sql.EndsWith(Endless, StringComparison.Ordinal))
                    ),
                static found => found is not null
            )
        )!;

    private static JsonNode Parse(string response)
    {
        Assert.StartsWith("20", response, StringComparison.Ordinal);
        return JsonNode.Parse(response[4..])!;
    }
}
