using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the commands that visit all databases.</summary>
public sealed class AllDatabasesTests : IDisposable
{
    private readonly ScratchDirectory _scratch = new();
    private readonly string _secret = $"{Guid.NewGuid():N}{Guid.NewGuid():N}\n";
    private string[] _cluster = [];

    private string SecretFile => _scratch.PathOf("secret");

    public void Dispose() => _scratch.Dispose();

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_script_is_atomic_in_each_database_and_the_hint_limits_a_rerun_to_the_rest()
    {
        const string Script = "SAVEPOINT s; CREATE TABLE first(a); RELEASE s; CREATE TABLE second(a)";
        await using GraftServer server = await StartAsync();
        await RunAsync(0, "command", "CREATE TABLE second(a)", "--database", "shop");

        await RunAsync(FailureCode.Refused, "command", Script, "--all", "--except", "shpo");
        await RunAsync(FailureCode.Usage, "command", Script, "--all", "--only", "");
        await RunAsync(FailureCode.Usage, "command", Script, "--only", "shop");
        await RunAsync(FailureCode.Usage, "command", Script, "--all", "--only", "blog,shop", "--only", "shop");
        TestTerminal first = await RunAsync(FailureCode.Incomplete, "command", Script, "--all", "--except", "main");
        await RunAsync(0, "command", "DROP TABLE second", "--database", "shop");
        TestTerminal second = await RunAsync(0, "command", Script, "--all", "--only", "shop", "--json");
        await RunAsync(FailureCode.Sql, "command", Script, "--all", "--only", "blog,shop");

        Assert.Equal(
            "blog  succeeded\nshop  failed: table second already exists\n",
            first.Out.ReplaceLineEndings("\n")
        );
        Assert.EndsWith("--only shop", first.Talk.TrimEnd(), StringComparison.Ordinal);
        Assert.Equal("succeeded", (string?)JsonNode.Parse(second.Out)!["databases"]!.AsArray().Single()!["outcome"]);
        await RunAsync(FailureCode.Sql, "query", "SELECT * FROM first");
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_interruption_waits_for_the_running_write_and_skips_the_other_databases()
    {
        await using GraftServer server = await StartAsync();
        var globals = new Globals();
        Terminal terminal = new TestTerminal().Terminal;
        string[] typed = ["command", .. _cluster, "--secret-file", SecretFile, "--timeout", "4m"];
        var run = new Invocation(GraftTree.Build(globals, terminal).Parse(typed), globals, terminal);
        using var interrupt = new CancellationTokenSource();

        FailureException failed = await Assert.ThrowsAsync<FailureException>(() =>
            new ScriptOnAll().RunAsync(run, SendAsync, interrupt.Token)
        );

        Assert.Equal(FailureCode.Interrupted, failed.Failure.Code);
        Assert.Equal("1 succeeded, 2 skipped", Assert.Single(failed.Failure.Facts));

        async Task<(SqlAnswer, ulong)> SendAsync(Invocation selected, Connection connection, CancellationToken cancel)
        {
            // The token is canceled synchronously, so no other database starts.
            await interrupt.CancelAsync();
            cancel.ThrowIfCancellationRequested();
            return (new SqlAnswer([], 0, null), 1);
        }
    }

    [Fact]
    public void An_unknown_outcome_gets_a_lookup_and_is_left_out_of_the_rerun()
    {
        var lost = new Failure(FailureCode.UnknownOutcome, "timed out")
        {
            Outcome = Outcome.Unknown,
            Hints = ["graft status", "graft command --resolve 7/1"],
        };
        var refused = new Failure(FailureCode.NoQuorum, "no leader") { Outcome = Outcome.NotApplied };

        Failure failure = ScriptOnAll.Describe(
            [ScriptOnAll.ResultOf("blog", refused), ScriptOnAll.ResultOf("shop", lost)],
            FailureCode.NoQuorum
        );

        Assert.Equal(FailureCode.UnknownOutcome, failure.Code);
        Assert.Equal(
            "graft command --database shop --resolve 7/1; repeat the command with --only blog",
            string.Join("; ", failure.Hints)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_permission_backup_saves_what_an_administrator_does_and_changes_nothing()
    {
        await using GraftServer server = await StartAsync();
        await RunAsync(0, "command", "CREATE TABLE t AS SELECT 1", "--all");
        await RunAsync(0, "configuration", "set", "write-lock=9s", "--database", "shop");
        await RunAsync(0, "user", "add", "nightly", "backup", "--no-password");
        string token = (await RunAsync(0, "token", "create", "nightly")).Out.Trim();
        await RunAsync(0, "backup", _scratch.PathOf("expected"), "--all");

        TestTerminal saved = await WithTokenAsync(0, "backup", _scratch.PathOf("actual"), "--all");

        Assert.DoesNotContain("couldn't record", saved.Talk, StringComparison.Ordinal);
        Assert.Contains("shop write-lock=9s", Read("actual", "settings.txt"), StringComparison.Ordinal);
        Assert.All((string[])["settings.txt", "databases.txt", "SHA256SUMS"], file =>
            Assert.Equal(Read("expected", file), Read("actual", file))
        );
        await WithTokenAsync(FailureCode.Auth, "command", "DROP TABLE t", "--all");
        await WithTokenAsync(FailureCode.Auth, "database", "drop", "shop", "--yes");

        string Read(string directory, string file) => File.ReadAllText(Path.Join(_scratch.PathOf(directory), file));

        Task<TestTerminal> WithTokenAsync(FailureCode code, params string[] typed) =>
            new TestTerminal { Variables = { ["GRAFT_TOKEN"] = token } }.ExpectAsync(
                (int)code,
                [.. typed, .. _cluster]
            );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_command_needs_fewer_connections_than_there_are_databases()
    {
        const int ConnectionsMax = 24;
        string saved = _scratch.PathOf("saved");
        await using GraftServer source = await StartAsync("source", ConnectionsMax);
        for (int number = 0; number < ConnectionsMax; number++)
        {
            await RunAsync(0, "database", "create", $"tenant{number}");
        }

        await RunAsync(0, "command", "CREATE TABLE t AS SELECT 1", "--all");
        await RunAsync(0, "database", "list");
        await RunAsync(0, "status");
        await RunAsync(0, "backup", saved, "--all");
        await using GraftServer target = await StartAsync("target", ConnectionsMax);
        await RunAsync(0, "restore", saved, "--all");

        TestTerminal restored = await RunAsync(0, "command", "DROP TABLE t", "--all");
        Assert.Contains($"{ConnectionsMax + 1} succeeded", restored.Talk, StringComparison.Ordinal);
    }

    private Task<TestTerminal> RunAsync(FailureCode code, params string[] typed) =>
        new TestTerminal().ExpectAsync((int)code, [.. typed, .. _cluster, "--secret-file", SecretFile]);

    private async Task<GraftServer> StartAsync()
    {
        GraftServer server = await StartAsync("node", connectionsMax: 1024);
        await RunAsync(0, "database", "create", "blog");
        await RunAsync(0, "database", "create", "shop");
        return server;
    }

    private async Task<GraftServer> StartAsync(string name, int connectionsMax)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        string directory = _scratch.CreateDirectory(name);
        await File.WriteAllTextAsync(SecretFile, _secret, cancellation);
        GraftServer server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = directory,
                Listen = new NodeAddress("127.0.0.1", 0),
                DefaultTimeout = HangLimit.Duration,
                Found = true,
                SecretFile = SecretFile,
                ConfigureNode = node =>
                    (node.SegmentBytes, node.LogCacheBytes, node.ClientConnectionsMax) = (
                        5 << 20,
                        9 << 20,
                        connectionsMax
                    ),
            },
            cancellation
        );
        _cluster = ["-c", $"{server.Address}"];
        return server;
    }
}
