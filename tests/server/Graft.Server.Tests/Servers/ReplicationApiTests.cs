using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Server.Tests;

/// <summary>Tests the conversion of an old database on a server, and the switch over HTTP.</summary>
[Trait("Tier", "All")]
public sealed class ReplicationApiTests
{
    private const string Route = "/api/v1/replication";
    private const string Confirmed = """{"mode":"effects","confirm":true}""";
    private const string Fill = """["CREATE TABLE t(a)", "INSERT INTO t VALUES (1)"]""";

    [Fact]
    public async Task A_node_that_is_configured_with_statements_starts_only_with_data_and_converts_it()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-server-");
        var log = new KeptLog();
        try
        {
            ArgumentException refusal = await Assert.ThrowsAsync<ArgumentException>(StartAsync);
            await using (SqliteServer old = await SqliteServer.StartAsync(null, directory.FullName, OnStatements))
            {
                await old.Client.PostAsync("/db/execute", Fill);
            }

            await using SqliteServer restarted = await StartAsync();

            // Until it has replayed the agreement, a node reports its own rules.
            SqliteStateMachine machine = restarted.Server.Database.Machine;
            await Poll.UntilAsync(() =>
                machine is { HasAgreed: true, Conversion.IsPending: false }
                && machine.SqlRulesVersion == RuleSets.Newest.Number
            );

            Assert.Contains("a new node can't be started with statement", refusal.Message, StringComparison.Ordinal);
            Assert.Contains(log.Lines, static line => line.Text.Contains("is ignored", StringComparison.Ordinal));
            Assert.Equal("effects", await ModeAsync(restarted));
            Assert.Contains("[[1]]", await CountAsync(restarted), StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }

        Task<SqliteServer> StartAsync() =>
            SqliteServer.StartAsync(directory: directory.FullName, configure: options =>
                (options.Replication, options.LoggerFactory) = (ReplicationMode.Statements, log)
            );
    }

    [Fact]
    public async Task A_blocked_conversion_is_reported_and_refuses_only_what_needs_it()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: OnStatements);
        await server.Client.PostAsync("/db/execute", Fill);
        (string Route, string Body)[] gated =
        [
            ("/db/execute?tx=begin", """["INSERT INTO t VALUES (2)"]"""),
            ("/v2/pipeline", """{"requests":[{"type":"execute","stmt":{"sql":"INSERT INTO t VALUES (2)"}}]}"""),
            ("/api/v1/settings", """{"write_lock":"1s"}"""),
            ("/api/v1/webhooks", """{"name":"hook","url":"http://127.0.0.1/"}"""),
            ("/api/v1/databases", """{"name":"shop"}"""),
        ];

        foreach ((string route, string body) in gated)
        {
            Assert.Contains(
                "until the database has been converted: the automatic conversion is turned off",
                await server.Client.PostAsync(route, body),
                StringComparison.Ordinal
            );
        }

        Assert.Contains("[[1]]", await CountAsync(server), StringComparison.Ordinal);
        Assert.StartsWith("200", await server.Client.GetAsync("/db/backup"), StringComparison.Ordinal);
        await Poll.UntilAsync(
            () => server.Client.GetAsync("/metrics"),
            static metrics => Regex.IsMatch(metrics, "\"conversion\".*} 3", default, HangLimit.Duration)
        );
    }

    [Fact]
    public async Task A_test_server_executes_its_initial_SQL_once_under_effects_replication()
    {
        await using GraftTestServer server = await GraftTestServer.StartAsync(
            new()
            {
                Sql = "CREATE TABLE t(a)",
                Configure = static options => options.Replication = ReplicationMode.Effects,
            },
            TestContext.Current.CancellationToken
        );

        GroupStatus status = await server.Server.Node.Group().StatusAsync();

        Assert.True(status.Execution is { ReplicatesEffects: true, Executions: > 1 });
    }

    [Fact]
    public async Task The_switch_needs_confirmation_can_be_repeated_and_cannot_be_undone()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: OnStatements);
        await server.Client.PostAsync("/db/execute", Fill);

        string planned = await server.Client.PostAsync($"{Route}?dry_run", Confirmed);
        string unconfirmed = await server.Client.PostAsync(Route, """{"mode":"effects"}""");
        string stayed = await server.Client.PostAsync(Route, """{"mode":"statements"}""");
        string switched = await server.Client.PostAsync(Route, Confirmed);
        string repeated = await server.Client.PostAsync(Route, Confirmed);
        string back = await server.Client.PostAsync(Route, """{"mode":"statements","confirm":true}""");
        await server.Client.PostAsync("/db/execute", """["INSERT INTO t VALUES (2)"]""");

        JsonNode plan = JsonNode.Parse(planned[4..])!;
        Assert.Equal(3 * (long)plan["database_size"]!, (long)plan["disk_needed"]!);
        Assert.Null(plan["why_not"]);
        Assert.StartsWith(
            "409 the switch to effects replication can't be undone",
            unconfirmed,
            StringComparison.Ordinal
        );
        Assert.Equal("""200 {"mode":"statements","before":"statements"}""", stayed);
        Assert.Equal("""200 {"mode":"effects","before":"statements"}""", switched);
        Assert.Equal("""200 {"mode":"effects","before":"effects"}""", repeated);
        Assert.StartsWith("409 Graft no longer offers statement replication", back, StringComparison.Ordinal);
        Assert.Equal("effects", await ModeAsync(server));
        Assert.Contains("[[2]]", await CountAsync(server), StringComparison.Ordinal);
        Assert.Contains("graft_database_damaged", await server.Client.GetAsync("/metrics"), StringComparison.Ordinal);
        foreach (string body in (string[])["", "{}", """{"mode":"pages"}""", """{"mode":"effects","confirm":1}"""])
        {
            Assert.StartsWith(
                "400 the body must be",
                await server.Client.PostAsync(Route, body),
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task The_database_size_excludes_the_file_from_before_the_switch()
    {
        const int BlobBytes = 500_000;
        await using SqliteServer server = await SqliteServer.StartAsync(configure: OnStatements);
        await server.Client.PostAsync("/db/execute", $"[\"CREATE TABLE t AS SELECT randomblob({BlobBytes})\"]");

        await server.Client.PostAsync(Route, Confirmed);

        JsonNode status = JsonNode.Parse((await server.Client.GetAsync("/status"))[4..])!;
        Assert.InRange((long)status["vitals"]!["database_size"]!, BlobBytes, 2 * BlobBytes);
    }

    [Fact]
    public async Task An_unreachable_member_prevents_the_switch()
    {
        await using SqliteServer leader = await SqliteServer.StartAsync(configure: static options =>
        {
            OnStatements(options);
            options.DefaultTimeout = TimeSpan.FromMilliseconds(500);
        });
        SqliteServer learner = await SqliteServer.StartAsync(leader, configure: static options =>
            (options.JoinAs, options.Name) = (MemberKind.Learner, "lena")
        );
        await learner.DisposeAsync();

        string refused = await leader.Client.PostAsync(Route, Confirmed);

        Assert.StartsWith("409 lena is unreachable", refused, StringComparison.Ordinal);
        Assert.Equal("statements", await ModeAsync(leader));
    }

    [Fact]
    public void The_log_marks_only_void_entries()
    {
        var entry = new LogLine(default, "Command", null, 0, 0, default);

        Assert.True((bool?)LogApi.Describe(entry with { IsVoid = true })["void"]);
        Assert.Null(LogApi.Describe(entry)["void"]);
    }

    [Fact]
    public async Task The_automatic_conversion_is_logged()
    {
        using var log = new KeptLog();

        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            (options.StatementRules, options.LoggerFactory) = (RuleSets.Seventh, log)
        );

        await log.ExpectAsync(1410, "^Converting the database .* about 1 s");
    }

    private static void OnStatements(ServerOptions options) =>
        (options.StatementRules, options.HoldsConversion) = (RuleSets.Seventh, true);

    private static Task<string> CountAsync(SqliteServer server) =>
        server.Client.PostAsync("/db/query", """["SELECT count(*) FROM t"]""");

    private static async Task<string?> ModeAsync(SqliteServer server) =>
        (string?)JsonNode.Parse((await server.Client.GetAsync("/status"))[4..])!["store"]!["sqlite3"]!["replication"];
}
