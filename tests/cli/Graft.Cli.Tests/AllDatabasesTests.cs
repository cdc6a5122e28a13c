using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the commands that visit all databases.</summary>
public sealed class AllDatabasesTests : IDisposable
{
    private static readonly DatabaseScript AnyScript = new(new SqlStatement("DELETE FROM t"));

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
            new ScriptOnAll().RunAsync(run, AnyScript, SendAsync, interrupt.Token)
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
    [Trait("Tier", "All")]
    public async Task A_migration_with_a_version_runs_once_in_each_database_even_if_two_runs_race()
    {
        string[] second = ["command", "BEGIN; UPDATE t SET n = n + :by; COMMIT -- end", "-p", "by=1", "--all"];
        await using GraftServer server = await StartAsync();
        await RunAsync(0, "command", "CREATE TABLE t AS SELECT 0 AS n", "--all");
        await RunAsync(0, "command", "SELECT 1", "--all", "--user-version", "1", "--except", "blog");

        TestTerminal stopped = await RunAsync(
            FailureCode.Incomplete,
            [.. second, "--user-version", "2", "--stop-on-error"]
        );
        await RunAsync(FailureCode.Refused, [.. second, "--user-version", "2", "--only", "blog"]);
        await RunAsync(0, "command", "SELECT 1", "--all", "--user-version", "1");
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => RunAsync(0, [.. second, "--user-version", "2"])));
        TestTerminal again = await RunAsync(0, [.. second, "--user-version", "2"]);

        Assert.Equal(
            "default  succeeded\n"
                + "blog     failed: user_version is 0, but must be 1; run the earlier migrations first\n"
                + "shop     skipped: the run stopped after the error in blog\n",
            stopped.Out.ReplaceLineEndings("\n")
        );
        Assert.Contains("3 current", again.Talk, StringComparison.Ordinal);
        Assert.Equal(
            "database,n,user_version default,1,2 blog,1,2 shop,1,2 ",
            await CsvOfAllAsync("SELECT * FROM t, pragma_user_version")
        );
        await RunAsync(FailureCode.Usage, [.. second, "--user-version", ""]);
        await RunAsync(FailureCode.Usage, "command", "-- nothing", "--all", "--user-version", "3");
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_dry_run_fails_where_the_commit_would_and_changes_nothing()
    {
        const string Schema =
            "CREATE TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1); "
            + "CREATE TABLE child(parent REFERENCES parent DEFERRABLE INITIALLY DEFERRED)";
        await using GraftServer server = await StartAsync();
        await RunAsync(0, "command", Schema, "--all");
        await RunAsync(0, "command", "INSERT INTO child VALUES (1)", "--database", "shop");

        foreach (string start in (string[])["", "PRAGMA foreign_keys=OFF;", "SAVEPOINT s; RELEASE s;"])
        {
            string[] command = ["command", $"{start} DELETE FROM parent", "--all", "--dry-run"];
            TestTerminal dry = await RunAsync(FailureCode.Sql, command);
            await RunAsync(0, [.. command, "--except", "shop", "--user-version", "1"]);

            Assert.Matches("shop +failed: FOREIGN KEY", dry.Out);
            Assert.Contains("dry run: 2 succeeded, 1 failed", dry.Talk, StringComparison.Ordinal);
        }

        await RunAsync(FailureCode.Sql, "command", "PRAGMA query_only=OFF; DELETE FROM nothing", "--all", "--dry-run");
        await RunAsync(FailureCode.Usage, "command", "DELETE FROM parent", "--dry-run");
        Assert.Equal(
            "database,id,user_version default,1,0 blog,1,0 shop,1,0 ",
            await CsvOfAllAsync("SELECT * FROM parent, pragma_user_version")
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_query_prints_the_rows_of_each_database_and_fails_if_one_is_missing()
    {
        string[] query = ["query", "SELECT * FROM t", "--all"];
        await using GraftServer server = await StartAsync();
        await RunAsync(0, "command", "CREATE TABLE t AS SELECT 1 AS a", "--database", "blog");
        await RunAsync(0, "command", "CREATE TABLE t AS SELECT 2 AS a, 'x' AS database", "--database", "shop");

        TestTerminal table = await RunAsync(FailureCode.Incomplete, [.. query, "--columns", "a"]);
        TestTerminal lines = await RunAsync(0, [.. query, "--except", "default", "-o", "jsonl"]);
        TestTerminal json = await RunAsync(FailureCode.Incomplete, [.. query, "--json"]);

        Assert.Matches(@"(?is)^database +a\s.*blog +1\s+shop +2\s*$", table.Out);
        Assert.Contains("default: no such table: t", table.Talk, StringComparison.Ordinal);
        Assert.Equal(
            """{"database":"blog","a":1} {"_database":"shop","a":2,"database":"x"} """,
            lines.Out.ReplaceLineEndings(" ")
        );
        Assert.Equal(
            ["default failed ", "blog succeeded [[1]]", """shop succeeded [[2,"x"]]"""],
            JsonNode.Parse(json.Out)!["databases"]!
                .AsArray()
                .Select(static each => $"{each!["name"]} {each["outcome"]} {each["rows"]?.ToJsonString()}")
        );
        await RunAsync(FailureCode.Sql, "query", "DELETE FROM t", "--all", "--only", "blog");
        await RunAsync(FailureCode.Usage, [.. query, "--at-least", "1"]);
    }

    [Fact]
    public async Task An_unknown_flag_after_a_file_is_named()
    {
        TestTerminal result = await new TestTerminal().ExpectAsync(2, "command", "-f", "a.sql", "--all", "--nothing");

        Assert.Contains("unknown flag '--nothing'", result.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public void An_unknown_outcome_with_a_version_only_needs_another_run()
    {
        Failure failure = ScriptOnAll.Describe(
            AnyScript with
            {
                UserVersion = 1,
            },
            [new("blog", ScriptOutcome.Current), new("shop", ScriptOutcome.Unknown, "timed out")],
            FailureCode.UnknownOutcome
        );

        Assert.Equal(FailureCode.UnknownOutcome, failure.Code);
        Assert.StartsWith("repeat the command;", Assert.Single(failure.Hints), StringComparison.Ordinal);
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
            AnyScript,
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

    private async Task<string> CsvOfAllAsync(string sql) =>
        (await RunAsync(0, "query", sql, "--all", "-o", "csv")).Out.ReplaceLineEndings(" ");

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
