using System.Text.Json;
using Graft.Network;
using Graft.Run;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>What the commands report about the state and the backups of an application.</summary>
[Trait("Tier", "All")]
public sealed class ApplicationStatusTests
{
    private const string Shop = "CREATE TABLE t(n); INSERT INTO t VALUES (1);";

    public ApplicationStatusTests() => Prerequisite.RequireLinuxX64();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_check_passes_on_a_healthy_node()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");

        TestTerminal check = await node.RunAsync("status", "--check");

        Assert.StartsWith("OK ", check.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_check_sees_the_application_of_a_leader_that_has_no_address_yet()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        node.Report = static vitals => vitals with { Program = "site", ProgramState = ProgramState.Starting };
        Invocation run = GraftProgram.Read(
            ["status", "-c", $"{node.Server.Address}"],
            new TestTerminal().ForRealCluster
        );
        MembersView view = await node.Server.Node.Group().Roster.ListAsync(HangLimit.Duration, Token);

        MemberHealth health = await HealthReports.QueryAsync(
            run,
            view with
            {
                Members = [view.Members[0] with { Address = "" }],
            },
            Token,
            isThorough: true
        );

        Assert.Equal(ProgramState.Starting, health.Program?.State);
    }

    [Theory]
    [InlineData(false, "shop.db")]
    [InlineData(true, "shop.db", "data")]
    [InlineData(true, "shop.db", "cart.db")]
    public async Task A_backup_of_one_database_says_if_the_application_has_more(bool isPartial, params string[] names)
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync(names);
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop), "--database", "shop.db");

        TestTerminal backup = await node.RunAsync("backup", node.PathOf("copy.db"), "--database", "shop.db");

        Assert.Equal(isPartial, backup.Talk.Contains("backup --all", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_start_of_the_restorable_range_can_be_restored()
    {
        using var scratch = new ScratchDirectory();
        string archive = scratch.CreateDirectory("archive");
        await using ApplicationServer node = await ApplicationServer.StartAsync(
            options => options.Archive = archive,
            "data"
        );
        node.WriteFile("in/data/file", "new");
        await node.RestoreAsync(node.PathOf("in"));

        string since = await Poll.UntilAsync(
            async () =>
            {
                using var state = JsonDocument.Parse((await node.SendAsync("/api/v1/archive?brief"))[4..]);
                return state.RootElement.GetProperty("restorable") is { ValueKind: JsonValueKind.Object } range
                    ? range.GetProperty("since").GetString() ?? ""
                    : "";
            },
            static time => time.Length > 0
        );

        await node.RunAsync("restore", archive, "--at", since, "--to", node.PathOf("out"));
        Assert.Equal("new", await File.ReadAllTextAsync(node.PathOf("out/data/file"), Token));
    }

    [Fact]
    public async Task Tables_from_before_an_upgrade_can_be_dumped_and_restored_from_the_archive()
    {
        using var scratch = new ScratchDirectory();
        (string archive, string data) = (scratch.CreateDirectory("archive"), scratch.PathOf("node"));
        var old = new ServerOptions { Listen = new NodeAddress("127.0.0.1", 0), Found = true };
        Configure(old);
        await using (GraftServer server = await GraftServer.StartAsync(old, Token))
        {
            string[] cluster = ["-c", server.Address.ToString()];
            await new TestTerminal().ExpectAsync(0, ["command", "CREATE TABLE mine AS SELECT 7 n", .. cluster]);
            await new TestTerminal().ExpectAsync(0, ["archive", "snapshot", .. cluster]);
        }

        await using ApplicationServer node = await ApplicationServer.StartAsync(Configure, "shop.db");
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop));
        await node.RunAsync("archive", "snapshot");
        string[] own = ["--database", ProgramDatabaseNames.Own];

        TestTerminal dump = await node.RunAsync(["dump", .. own]);
        await node.RunAsync(["restore", archive, "--to", node.PathOf("old.db"), .. own]);
        await node.RunAsync(FailureCode.Usage, ["restore", archive, "--yes", .. own]);

        Assert.Contains("CREATE TABLE mine", dump.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("mine", (await node.RunAsync("dump")).Out, StringComparison.Ordinal);
        Assert.Equal("mine", Assert.Single(LocalDatabase.Check(node.PathOf("old.db"), library: null).Tables).Name);

        void Configure(ServerOptions options)
        {
            (options.Archive, options.DataDirectory) = (archive, data);
            options.ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20);
        }
    }
}
