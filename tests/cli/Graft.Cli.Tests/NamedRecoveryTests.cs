using Graft.Consensus;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests <c>force-remove</c> and <c>graft doctor</c> with named databases.</summary>
[Trait("Tier", "All")]
public sealed class NamedRecoveryTests : IDisposable
{
    private readonly ScratchDirectory _scratch = new();
    private string _address = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task A_recovery_keeps_all_databases_and_one_without_a_name_can_be_saved_and_dropped()
    {
        GroupId nameless;
        NodeId lost;
        await using (GraftServer first = await StartAsync("a"))
        {
            await CreateAsync("shop", "CREATE TABLE t AS SELECT 'pear'");
            await CreateAsync("blog", "CREATE TABLE t AS SELECT 'post'");

            // The survivor has this group, but not the entry that registered it.
            nameless = new GroupId(first.Databases!.Find("blog")!.Id.Value + 8);
            first.Node.Runtime.FindOrCreate(nameless)!.Bootstrap(first.Node.Group().Members, isFirst: true);
            var attempts = new Attempts(first.Node.Runtime.Clock, HangLimit.Duration, Token);
            await new DatabaseSteps(first.Databases!, nameless, attempts).OpenAsync();
            await using GraftServer second = await StartAsync("b", first);
            await Poll.UntilAsync(() => second.Node.StatusAsync(), static status => status.IsReady);
            lost = second.Node.Id;
        }

        TestTerminal recovery = await new TestTerminal().ExpectAsync(
            0,
            "member",
            "force-remove",
            $"{lost}",
            "--data",
            _scratch.PathOf("a"),
            "--yes"
        );
        await using GraftServer survivor = await StartAsync("a");

        Assert.Contains($"databases shop, blog, {nameless}: recovered", recovery.Out, StringComparison.Ordinal);
        Assert.Contains(
            "pear",
            await RunAsync(0, "query", "SELECT * FROM t", "--database", "shop"),
            StringComparison.Ordinal
        );
        await RunAsync(0, "command", "INSERT INTO t VALUES (1)", "--database", "blog");
        await RunAsync(0, "backup", _scratch.PathOf("saved.db"), "--database-id", $"{nameless.Value}");
        Assert.Contains("database-unregistered", await DiagnoseAsync(), StringComparison.Ordinal);
        await RunAsync(0, "database", "drop", "--database-id", $"{nameless.Value}", "--yes");
        Assert.DoesNotContain("database-unregistered", await DiagnoseAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Log_inspect_lists_the_databases_that_it_omits_and_reads_them_by_ID()
    {
        string shop;
        TestTerminal running;
        await using (GraftServer server = await StartAsync("a"))
        {
            await CreateAsync("shop", "CREATE TABLE pears(a)");
            shop = $"{server.Databases!.Find("shop")!.Id}";
            running = await new TestTerminal().ExpectAsync(0, "log", "inspect", "-c", _address);
            Assert.Contains(
                "pears",
                await RunAsync(0, "log", "inspect", "--json", "--group", shop),
                StringComparison.Ordinal
            );
        }

        string[] inspect = ["log", "inspect", _scratch.PathOf("a"), "--json"];
        TestTerminal usual = await new TestTerminal().ExpectAsync(0, inspect);
        TestTerminal named = await new TestTerminal().ExpectAsync(0, [.. inspect, "--group", shop]);

        Assert.Contains("omits: shop", running.Talk, StringComparison.Ordinal);
        Assert.Contains($"omits: {shop}", usual.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("pears", usual.Out, StringComparison.Ordinal);
        Assert.Contains("pears", named.Out, StringComparison.Ordinal);
        Assert.Empty(named.Error);
        await new TestTerminal().ExpectAsync((int)FailureCode.Refused, [.. inspect, "--group", "7"]);
    }

    // A single node always has a warning, so the exit code doesn't depend on the machine's health.
    private Task<string> DiagnoseAsync() => RunAsync(FailureCode.Findings, "doctor", "--strict", "--json");

    private async Task CreateAsync(string name, string sql)
    {
        await RunAsync(0, "database", "create", name);
        await RunAsync(0, "command", sql, "--database", name);
    }

    private async Task<string> RunAsync(FailureCode code, params string[] words) =>
        (await new TestTerminal().ExpectAsync((int)code, [.. words, "-c", _address])).Out;

    private async Task<GraftServer> StartAsync(string name, GraftServer? seed = null)
    {
        var options = new ServerOptions
        {
            Found = seed is null,
            DataDirectory = _scratch.PathOf(name),
            Listen = new NodeAddress("127.0.0.1", 0),
            DefaultTimeout = HangLimit.Duration,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        if (seed is not null)
        {
            options.Join.Add(seed.Address);
        }

        GraftServer server = await GraftServer.StartAsync(options, Token);
        _address = $"{server.Address}";
        return server;
    }
}
