using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests that membership changes, health, metrics and limits cover the named databases.</summary>
[Trait("Tier", "All")]
public sealed class DatabaseOperationsTests
{
    private const string Timeout = "timeout=90s";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task Every_way_to_remove_a_server_covers_a_named_database() => ReplaceAllAsync(servers: 1, databases: 1);

    [Fact]
    [Trait("Tier", "Long")]
    public Task Replacing_all_servers_under_load_loses_no_write() => ReplaceAllAsync(servers: 3, databases: 20);

    [Fact]
    public async Task An_anonymous_client_has_full_access_to_a_database_that_was_just_created()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        Parse(await server.Client.PostAsync($"/api/v1/databases?{Timeout}", """{"name":"shop"}"""));

        string response = await server.Client.GetAsync("/api/v1/archive?database=shop");

        Assert.StartsWith("200", response, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Health_and_metrics_name_a_database_until_it_is_dropped()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        string label = $"graft_group=\"g{await CreateAsync(server, "shop")}\"";
        await PostAsync(server, "/db/execute?database=shop", """["INSERT INTO t VALUES (zeroblob(1000000))"]""");
        Assert.Null(await FindAsync(server, DatabaseRules.Size));

        await PostAsync(server, "/api/v1/settings?database=shop", """{"max_size":"1MiB"}""");

        Assert.StartsWith(
            "database shop: ",
            (await FindAsync(server, DatabaseRules.Size))?.Reason,
            StringComparison.Ordinal
        );
        Assert.Contains(
            $"graft_database=\"shop\",{label}}} 1048576",
            await server.Client.GetAsync("/metrics"),
            StringComparison.Ordinal
        );
        Parse(await server.Client.AskAsync(HttpMethod.Delete, $"/api/v1/databases?name=shop&{Timeout}"));
        await Poll.UntilAsync(
            () => server.Client.GetAsync("/metrics"),
            page => !page.Contains(label, StringComparison.Ordinal)
        );
        Assert.Null(await FindAsync(server, DatabaseRules.Size));
    }

    [Fact]
    public async Task Health_reports_a_drop_that_takes_over_a_minute_and_a_low_limit_on_open_files()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "shop");
        (GraftNode node, DatabaseHost host, var clock) = (
            server.Server.Node,
            server.Server.Databases!,
            new StillClock()
        );
        ClusterFacts facts = (await node.Health.SampleAsync()).Health.Facts;
        var view = new ClusterView(node, server.Server.Address, new ServerOptions(), new Timeline(clock))
        {
            Databases = host,
        };
        var health = new NamedDatabaseHealth(view, clock);
        host.Lifecycle.Seal = static (_, _) => throw new IOException("The bucket is down.");
        await Assert.ThrowsAsync<DatabaseException>(() =>
            host.Lifecycle.DropAsync("shop", force: false, HangLimit.Duration, Token)
        );
        Assert.Null(Find(DatabaseRules.Unfinished));

        clock.Advance(TimeSpan.FromSeconds(61));

        Assert.StartsWith("database shop: ", Find(DatabaseRules.Unfinished)?.Reason, StringComparison.Ordinal);
        Assert.Contains("21,200", Find(DatabaseRules.OpenFiles)?.Remedy, StringComparison.Ordinal);

        Condition? Find(ConditionKind kind)
        {
            NodeVitals vitals = DatabaseRules.FilesNeeded.Set(
                health.AddTo(new NodeVitals()),
                OpenFiles.FindNeededLimit(databases: 200, limit: 1024)
            );
            return HealthReport
                .Evaluate(facts with { Members = [facts.Members[0] with { Vitals = vitals }] })
                .Conditions.FirstOrDefault(each => each.Kind == kind);
        }
    }

    [Fact]
    public async Task The_summary_of_a_thousand_databases_with_the_longest_names_is_below_one_megabyte()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        string id = await CreateAsync(server, new string('a', GroupNames.LengthMax));

        string summary = await server.Client.GetAsync("/metrics?databases=summary");

        // A value may have 20 more digits than here.
        string[] own = [.. summary.Split('\n').Where(line => line.Contains(id, StringComparison.Ordinal))];
        Assert.InRange(summary.Length + (1000 * own.Sum(static line => line.Length + 20)), 0, 1_000_000);
        Assert.Contains(own, static line => line.StartsWith("graft_database_size_bytes", StringComparison.Ordinal));
        Assert.Matches("\ngraft_group_leader{[^}]*graft_group=\"named\"} 1\n", summary);
        Assert.DoesNotContain("\"named\"", await server.Client.GetAsync("/metrics"), StringComparison.Ordinal);
        Assert.Equal("400 databases must be summary or each", await server.Client.GetAsync("/metrics?databases=no"));
    }

    [Fact]
    public async Task A_slow_write_is_reported_with_its_database_and_leaves_the_node_ready()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "hog");
        const string Endless = "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i FROM c) SELECT count(*) FROM c";
        Task<string> slow = server.Client.PostAsync(
            $"/db/execute?database=hog&time_limit=10m&{Timeout}",
            $"[\"INSERT INTO t {Endless}\"]"
        );
        await Poll.UntilAsync(
            () => server.Client.GetAsync("/api/v1/activity"),
            static page => page.Contains("RECURSIVE", StringComparison.Ordinal)
        );
        Task<JsonNode> waiting = PostAsync(server, "/db/execute?database=hog", """["INSERT INTO t VALUES (1)"]""");

        Condition? blocked = await Poll.UntilAsync(
            () => FindAsync(server, StateRules.Blocked),
            static found => found is not null
        );

        Assert.EndsWith("keeps other writes to database hog waiting", blocked!.Reason, StringComparison.Ordinal);
        Assert.EndsWith("[+]write ok", await server.Client.GetAsync("/readyz?write"), StringComparison.Ordinal);
        Parse(await server.Client.AskAsync(HttpMethod.Delete, $"/api/v1/activity?id={blocked.Command.Split(' ')[2]}"));
        await Task.WhenAll(slow, waiting);
    }

    [Fact]
    public async Task The_totals_are_reported_to_the_default_database_but_not_to_a_named_one()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "shop");
        var blog = new GroupId(ulong.Parse(await CreateAsync(server, "blog"), CultureInfo.InvariantCulture));
        await PostAsync(server, "/db/execute?database=shop", """["INSERT INTO t VALUES (zeroblob(2000000))"]""");

        // The reported size may briefly lag behind the response to a write.
        NodeVitals all = await Poll.UntilAsync(
            () => server.Server.Node.Runtime.Callbacks.DescribeNamedGroup!(GraftNode.DefaultGroup).AsTask(),
            static vitals => DatabaseTotals.Bytes.Number(vitals) > 1_000_000
        );
        JsonNode status = Parse(await server.Client.GetAsync("/status"));
        NodeVitals own = await server.Server.Node.Runtime.Callbacks.DescribeNamedGroup!(blog);

        Assert.InRange((long)status["vitals"]!["total_database_size"]!, 2_000_000, 2_200_000);
        Assert.Contains("database shop: ", (string)status["explanation"]!, StringComparison.Ordinal);
        Assert.DoesNotContain($"{blog}", (string)status["explanation"]!, StringComparison.Ordinal);
        Assert.Matches(@"^shop 2(\.1)? MB, ", DatabaseTotals.Largest.Text(all));
        Assert.Null(DatabaseTotals.Bytes.Number(own));
        Assert.Equal(-1, own.Encode().AsSpan().IndexOf("shop"u8));
    }

    [Fact]
    public async Task A_backup_counts_only_for_its_own_database()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "shop");
        await CreateAsync(server, "blog");

        await server.Client.GetAsync($"/db/backup?database=shop&{Timeout}");

        HealthSample sample = await Poll.UntilAsync(
            () => server.Server.Node.Health.SampleAsync(),
            static each => BackupRules.OldestDatabase.Text(each.Reports[0].Vitals) == "blog"
        );
        Assert.Null(sample.Reports[0].Vitals!.BackupAt);
        Assert.Equal("blog", BackupRules.UnsavedDatabase.Text(sample.Reports[0].Vitals));
        Assert.Contains(
            HealthReport.Evaluate(sample.Health.Facts with { BackupAgeMax = TimeSpan.MinValue }).Conditions,
            static each => each.Reason.StartsWith("database blog has not", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Work_is_canceled_through_the_default_database_but_not_through_another()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "shop");
        await CreateAsync(server, "blog");
        await PostAsync(server, "/api/v1/transactions?database=shop&idle=10m", "");

        JsonNode entry = Assert.Single(Parse(await server.Client.GetAsync("/api/v1/activity"))["activity"]!.AsArray())!;

        string path = $"/api/v1/activity?id={entry["id"]}";
        Assert.Equal("shop", (string?)entry["database"]);
        Assert.StartsWith(
            "409",
            await server.Client.AskAsync(HttpMethod.Delete, $"{path}&database=blog"),
            StringComparison.Ordinal
        );
        Parse(await server.Client.AskAsync(HttpMethod.Delete, path));
    }

    [Fact]
    public async Task A_failed_load_suggests_a_restore_of_its_own_database()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "shop");

        string response = await server.Client.AskAsync(
            HttpMethod.Post,
            $"/db/load?database=shop&{Timeout}",
            "CREATE TABLE u(a PRIMARY KEY, b REFERENCES u); INSERT INTO u VALUES (1, 2);",
            "text/plain"
        );

        Assert.Contains("graft restore FILE --database shop", response, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_at_its_limit_of_transactions_still_admits_a_few_in_each_database()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await CreateAsync(server, "shop");
        TransactionSlots slots = server.Server.Database.Machine.Budgets.Transactions;
        for (ulong id = 0; id < TransactionManager.OpenMax; id++)
        {
            slots.Take(id, isQueued: false, TransactionManager.OpenMax, own: 0);
        }

        const string Begin = "/api/v1/transactions?database=shop&idle=10m";
        for (int open = 0; open < 4; open++)
        {
            await PostAsync(server, Begin, "");
        }

        Assert.Contains("for all databases together", await server.Client.PostAsync(Begin), StringComparison.Ordinal);
    }

    private static async Task ReplaceAllAsync(int servers, int databases)
    {
        List<SqliteServer> running = [];
        string[] names = [.. Enumerable.Range(0, databases).Select(static i => $"d{i}")];
        int rounds = 0;
        try
        {
            while (running.Count < servers)
            {
                await AddAsync();
            }

            await Task.WhenAll(names.Select(name => CreateAsync(running[0], name)));
            for (int way = 0; way < 3; way++)
            {
                await WriteDuringAsync(running[^1], AddAsync());
                await WriteDuringAsync(running[^1], RemoveAsync(running[^1], running[0].Server.Node.Id, way));
                await running[0].DisposeAsync();
                running.RemoveAt(0);
            }

            foreach (string name in names)
            {
                JsonNode read = await PostAsync(
                    running[0],
                    $"/db/query?database={name}&level=linearizable",
                    """["SELECT count(*) FROM t"]"""
                );
                Assert.Equal(rounds, (int)read["results"]![0]!["values"]![0]![0]!);
            }

            Assert.All(running[0].Server.Node.Runtime.AllGroups(), group =>
                Assert.Equal(servers, group.View.Membership.Members.Length)
            );
        }
        finally
        {
            await Task.WhenAll(running.Select(static each => each.DisposeAsync().AsTask()));
        }

        async Task AddAsync()
        {
            running.Add(await SqliteServer.StartAsync(running.LastOrDefault(), configure: TestServer.BeCalm));
            await Poll.UntilAsync(() => running[^1].Server.Node.StatusAsync(), static status => status.IsReady);
        }

        async Task WriteDuringAsync(SqliteServer server, Task change)
        {
            do
            {
                await Task.WhenAll(
                    names.Select(name =>
                        PostAsync(server, $"/db/execute?database={name}", """["INSERT INTO t VALUES (1)"]""")
                    )
                );
                rounds++;
            } while (databases > 1 && !change.IsCompleted);
            await change;
        }
    }

    private static async Task RemoveAsync(SqliteServer server, NodeId node, int way)
    {
        if (way == 0)
        {
            Assert.StartsWith(
                "400",
                await server.Client.AskAsync(HttpMethod.Delete, $"/remove?{Timeout}", """{"id":"n99"}"""),
                StringComparison.Ordinal
            );
            Assert.Equal(
                "200",
                await server.Client.AskAsync(HttpMethod.Delete, $"/remove?{Timeout}", $$"""{"id":"{{node}}"}""")
            );
        }
        else if (way == 1)
        {
            string body = $$"""{"remove":["{{node}}"]}""";
            Assert.Null((await PostAsync(server, "/api/v1/members?dry_run", body))["refusal"]);
            Parse(await server.Client.PostAsync($"/api/v1/members?{Timeout}", body));
        }
        else
        {
            await using var client = new GraftClient(new ClientOptions { Seeds = [server.Server.Address] });
            await client.Roster.ChangeAsync(
                new MembersRequest(MembershipChange.None.Remove(node)),
                HangLimit.Duration,
                Token
            );
        }
    }

    private static async Task<Condition?> FindAsync(SqliteServer server, ConditionKind kind) =>
        (await server.Server.Node.Health.SampleAsync()).Health.Conditions.FirstOrDefault(each => each.Kind == kind);

    private static async Task<string> CreateAsync(SqliteServer server, string name)
    {
        JsonNode created = Parse(
            await server.Client.PostAsync($"/api/v1/databases?{Timeout}", $$"""{"name":"{{name}}"}""")
        );
        await PostAsync(server, $"/db/execute?database={name}", """["CREATE TABLE t(v)"]""");
        return (string)created["id"]!;
    }

    private static async Task<JsonNode> PostAsync(SqliteServer server, string path, string body) =>
        Parse(await server.Client.PostAsync($"{path}&{Timeout}", body));

    private static JsonNode Parse(string response)
    {
        Assert.True(response.StartsWith("20", StringComparison.Ordinal), response);
        return JsonNode.Parse(response[4..])!;
    }
}
