using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Server.Tests;

/// <summary>Tests the replication mode of a new server, and the switch over HTTP.</summary>
[Trait("Tier", "All")]
public sealed class ReplicationApiTests
{
    private const string Route = "/api/v1/replication";
    private const string Confirmed = """{"mode":"effects","confirm":true}""";
    private const string Fill = """["CREATE TABLE t(a)", "INSERT INTO t VALUES (1)"]""";

    [Theory]
    [InlineData(ReplicationMode.Statements, ReplicationMode.Effects)]
    [InlineData(ReplicationMode.Effects, ReplicationMode.Statements)]
    public async Task The_option_chooses_the_mode_of_a_new_cluster_only(ReplicationMode first, ReplicationMode later)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-server-");
        var log = new KeptLog();
        try
        {
            await using (SqliteServer created = await StartAsync(first))
            {
                await created.Client.PostAsync("/db/execute", Fill);
            }

            await using SqliteServer restarted = await StartAsync(later);
            await Poll.UntilAsync(() =>
                log.Lines.Any(static line => line.Text.Contains("only to a new cluster", StringComparison.Ordinal))
            );

            Assert.Equal(ReplicationModeNames.Of(first), await ModeAsync(restarted));
            Assert.Contains("[[1]]", await CountAsync(restarted), StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }

        Task<SqliteServer> StartAsync(ReplicationMode mode) =>
            SqliteServer.StartAsync(directory: directory.FullName, configure: options =>
                (options.Replication, options.LoggerFactory) = (mode, log)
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
        Assert.StartsWith("409 a cluster that replicates effects can't return", back, StringComparison.Ordinal);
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

    private static void OnStatements(ServerOptions options) => options.Replication = ReplicationMode.Statements;

    private static Task<string> CountAsync(SqliteServer server) =>
        server.Client.PostAsync("/db/query", """["SELECT count(*) FROM t"]""");

    private static async Task<string?> ModeAsync(SqliteServer server) =>
        (string?)JsonNode.Parse((await server.Client.GetAsync("/status"))[4..])!["store"]!["sqlite3"]!["replication"];
}
