using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests the setting <c>replication</c>, and what <c>graft doctor</c> reports about the mode.</summary>
public sealed class ReplicationTests : IDisposable
{
    private const string Recommendation = "the cluster replicates statements";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_switch_is_explained_confirmed_repeated_and_never_undone()
    {
        await using GraftServer server = await StartAsync(static _ => { });
        await RunAsync(server, 0, "command", "CREATE TABLE t(a); INSERT INTO t VALUES (1)");

        await RunAsync(server, 2, "configuration", "set", "replication=pages");
        await RunAsync(server, 2, "configuration", "set", "time-zone=UTC", "--dry-run");
        TestTerminal planned = await RunAsync(
            server,
            0,
            "configuration",
            "set",
            "replication=effects",
            "--dry-run",
            "-y"
        );
        TestTerminal unconfirmed = await RunAsync(server, 6, "configuration", "set", "replication=effects");
        TestTerminal before = await RunAsync(server, 0, "configuration", "--json");
        TestTerminal switched = await RunAsync(server, 0, "configuration", "set", "replication=effects", "--yes");
        TestTerminal repeated = await RunAsync(server, 0, "configuration", "set", "replication=effects");
        TestTerminal back = await RunAsync(server, 6, "configuration", "set", "replication=statements", "--yes");
        TestTerminal after = await RunAsync(server, 0, "configuration", "--json");

        Assert.EndsWith("nothing was changed\n", planned.Out, StringComparison.Ordinal);
        foreach (string cost in (string[])["writes pause", "free disk space", "can't be undone"])
        {
            Assert.All([planned.Out, unconfirmed.Talk, switched.Talk], text =>
                Assert.Contains(cost, text, StringComparison.Ordinal)
            );
        }

        Assert.Contains("\"Replication\":\"statements\"", before.Out, StringComparison.Ordinal);
        Assert.Equal("replication: effects (before: statements)\n", switched.Out);
        Assert.Equal("replication: effects (unchanged)\n", repeated.Out);
        Assert.Contains("no longer offers statement replication", back.Talk, StringComparison.Ordinal);
        Assert.Contains("\"Replication\":\"effects\"", after.Out, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_existing_cluster_has_no_write_time_limit_until_it_is_set()
    {
        await using GraftServer server = await StartAsync(static _ => { });

        TestTerminal refused = await RunAsync(server, 6, "configuration", "set", "write-time-limit=1m");
        await RunAsync(server, 0, "configuration", "set", "replication=effects", "--yes");
        await RunAsync(server, 2, "configuration", "set", "write-time-limit=2d");
        TestTerminal set = await RunAsync(server, 0, "configuration", "set", "write-time-limit=1.5m");
        await RunAsync(server, 0, "configuration", "set", "write-lock=250ms");
        TestTerminal after = await RunAsync(server, 0, "configuration", "--json");

        Assert.Contains("the database can't be converted", refused.Talk, StringComparison.Ordinal);
        Assert.StartsWith("write-time-limit: 90s (before: 0s)", set.Out, StringComparison.Ordinal);
        Assert.Contains("\"WriteTimeLimit\":\"90s\",\"WriteLock\":\"0.25s\"", after.Out, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_import_updates_the_statistics_of_a_new_cluster()
    {
        await using GraftServer server = await StartAsync(static options => options.StatementRules = null);
        string file = Path.GetTempFileName();
        await File.WriteAllLinesAsync(
            file,
            ["a", .. Enumerable.Repeat("7", 1000)],
            TestContext.Current.CancellationToken
        );
        await RunAsync(server, 0, "command", "CREATE TABLE imported(a); CREATE INDEX by_a ON imported(a)");

        await RunAsync(server, 0, "import", file, "imported", "--format", "csv");

        File.Delete(file);
        TestTerminal shown = await RunAsync(server, 0, "query", "SELECT stat FROM sqlite_stat1");
        Assert.Contains("1000 1000", shown.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_cluster_has_a_write_time_limit()
    {
        await using GraftServer server = await StartAsync(static options => options.StatementRules = null);

        TestTerminal shown = await RunAsync(server, 0, "configuration", "--json");

        Assert.Contains("\"WriteTimeLimit\":\"60s\"", shown.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("write-time-limit=0", true)]
    [InlineData("write-time-limit=1000", false)]
    [InlineData("", false)]
    public void Doctor_names_a_setting_that_is_off(string settings, bool isNamed) =>
        Assert.Equal(
            isNamed,
            $"{Check(new NodeVitals { ClusterSettings = settings })}".Contains(
                "set write-time-limit=60s",
                StringComparison.Ordinal
            )
        );

    [Fact]
    public async Task A_leader_that_reports_no_mode_gets_no_request()
    {
        await using GraftServer server = await StartAsync(static options =>
            options.StateMachine = static () => new TestMachine()
        );

        TestTerminal refused = await RunAsync(server, 6, "configuration", "set", "replication=effects", "--yes");

        Assert.Contains("the state machine must be SQLite", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unknown_mode_in_the_environment_is_a_usage_error()
    {
        var terminal = new TestTerminal { Variables = { ["GRAFT_REPLICATION"] = "pages" } };

        await terminal.ExpectAsync(2, "start", "127.0.0.1:0", "--data", _directory.FullName);

        Assert.Contains("GRAFT_REPLICATION: expected effects", terminal.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_node_is_not_started_with_statements()
    {
        TestTerminal refused = await new TestTerminal().ExpectAsync(
            2,
            ["start", "127.0.0.1:0", "--data", _directory.FullName, "--replication", "statements"]
        );

        Assert.Contains("--replication: a new node can't be started", refused.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "is ready for a rolling upgrade")]
    [InlineData(false, "don't upgrade any node")]
    public void Doctor_calls_an_older_cluster_ready_for_the_upgrade_only_after_its_switch(bool hasSwitched, string text)
    {
        var node = new NodeVitals { Version = "0.6.0", ReplicatesEffects = hasSwitched };
        ClusterFacts facts = SampleHealth.Facts("n0 n1 n2", node, node, node) with { OfferedVersion = "0.7.0" };

        string checks = $"{SampleHealth.Doctor(facts, VersionRules.Rules, ConversionRules.Rules)}";

        Assert.Contains(text, checks, StringComparison.Ordinal);
        Assert.Equal(!hasSwitched, checks.Contains(Recommendation, StringComparison.Ordinal));
    }

    [Fact]
    public void A_blocked_conversion_fails_the_check_and_one_in_progress_does_not()
    {
        NodeVitals pending = ConversionRules.AddTo(new() { ReplicatesEffects = false }, "the database", obstacle: null);
        NodeVitals blocked = ConversionRules.AddTo(pending, "database shop", "the disk is full");

        Checks converting = SampleHealth.Doctor(SampleHealth.Facts("n0 n1", pending, pending), ConversionRules.Rules);
        Checks failing = SampleHealth.Doctor(SampleHealth.Facts("n0 n1", pending, blocked), ConversionRules.Rules);

        Assert.Equal((1, 0), (converting.Count(CheckLevel.Warn), converting.Count(CheckLevel.Fail)));
        Assert.Equal(1, failing.Count(CheckLevel.Fail));
        Assert.Contains("database shop can't be converted: the disk is full", $"{failing}", StringComparison.Ordinal);
    }

    [Fact]
    public void Doctor_warns_of_a_repair()
    {
        Checks checks = Check(new NodeVitals(), new NodeVitals { Repair = "page 7 was damaged" });

        Assert.Equal((1, 0), (checks.Count(CheckLevel.Warn), checks.Count(CheckLevel.Fail)));
        Assert.Contains("n1 has repaired damaged data", $"{checks}", StringComparison.Ordinal);
    }

    [Fact]
    public void Doctor_reports_damage_once_and_executor_faults_per_node()
    {
        var damaged = new NodeVitals { ReplicatesEffects = true, Damage = "page 7 is never used" };

        Checks checks = Check(
            damaged with
            {
                ExecutorProblem = "no threads",
            },
            damaged with
            {
                RefusedCommand = "two crashes",
            }
        );

        Assert.Equal(3, checks.Count(CheckLevel.Fail));
        Assert.All(
            ["page 7 is never used", "n0 can't execute writes", "no threads", "n1 refuses a write", "two crashes"],
            text => Assert.Contains(text, $"{checks}", StringComparison.Ordinal)
        );
    }

    // The reports pass through the wire format, as they do in the command.
    [Fact]
    public void A_void_entry_is_marked_in_every_format()
    {
        using var json = System.Text.Json.JsonDocument.Parse("""{"index":7,"term":1,"kind":"Command","void":true}""");

        var row = LogRow.Of(json.RootElement);

        Assert.Contains("command (void", row.Whole(isJson: false), StringComparison.Ordinal);
        Assert.Contains(" void", row.Line(isJson: false), StringComparison.Ordinal);
        Assert.Contains("\"void\":true", row.Line(isJson: true), StringComparison.Ordinal);
    }

    [Fact]
    public void Doctor_prints_the_command_that_cancels_a_blocking_write() =>
        Assert.Contains(
            "graft cancel 5e0c",
            $"{Check(new NodeVitals { BlockingWork = "5e0c" })}",
            StringComparison.Ordinal
        );

    [Fact]
    public void Doctor_warns_if_the_write_lock_is_off() =>
        Assert.Matches(
            "warn  write-lock is off(?s:.*)run: graft configuration set write-lock=5s",
            $"{Check(new NodeVitals { ClusterSettings = "write-time-limit=60000 write-lock=0" })}"
        );

    private static Checks Check(params NodeVitals[] nodes)
    {
        ClusterFacts facts = SampleHealth.Facts("n0 n1 n2", nodes);
        Checks checks = SampleHealth.Doctor(facts, StateRules.Rules);
        SettingNotes.Add(checks, facts);
        return checks;
    }

    private static Task<TestTerminal> RunAsync(GraftServer server, int code, params string[] typed) =>
        new TestTerminal().ExpectAsync(code, [.. typed, "-c", $"{server.Address}"]);

    private Task<GraftServer> StartAsync(Action<ServerOptions> configure)
    {
        var options = new ServerOptions
        {
            DataDirectory = _directory.FullName,
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            StatementRules = RuleSets.Seventh,
            HoldsConversion = true,
            ConfigureNode = static node =>
                (node.SegmentBytes, node.LogCacheBytes, node.ElectionTimeout) = (
                    5 << 20,
                    9 << 20,
                    TimeSpan.FromMilliseconds(50)
                ),
        };
        configure(options);
        return GraftServer.StartAsync(options, TestContext.Current.CancellationToken);
    }
}
