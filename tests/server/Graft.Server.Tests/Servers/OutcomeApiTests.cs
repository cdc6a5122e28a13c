using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Testing;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests that resolving a write returns the write's own response, or says that it is lost.</summary>
public sealed class OutcomeApiTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Table = """["CREATE TABLE t(a UNIQUE)","INSERT INTO t VALUES (1)"]""";
    private const string Duplicate = """["INSERT INTO t VALUES (1)"]""";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(ReplicationMode.Effects)]
    [InlineData(ReplicationMode.Statements)]
    public async Task A_write_resolves_to_its_own_response(ReplicationMode mode)
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            (options.StatementRules, options.HoldsConversion) = (
                mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                true
            )
        );
        await WriteAsync(server, Table);
        (string Body, string Options, string Outcome)[] writes =
        [
            (
                """["INSERT INTO t VALUES (2); INSERT INTO t VALUES (3)","-- none","DELETE FROM t WHERE 0"]""",
                "",
                "applied"
            ),
            ("""["INSERT INTO t VALUES (x'01') RETURNING a"]""", "associative&blob_array", "applied"),
            (Duplicate, "", "failed"),
            ("""["INSERT INTO t VALUES (1)","INSERT INTO t VALUES (4)"]""", "", "failed"),
            ("""["INSERT INTO t VALUES (5)","INSERT INTO t VALUES (1)","DELETE FROM t"]""", "transaction", "failed"),
            (
                """["WITH n(i) AS (SELECT 9 UNION SELECT i+1 FROM n) INSERT INTO t SELECT i FROM n"]""",
                "step_budget=1000",
                "rejected"
            ),
        ];

        foreach ((string body, string options, string outcome) in writes)
        {
            (string id, JsonNode original) = await WriteAsync(server, body, options);
            AnswerForm form = AnswerForm.Of(QueryParameters.Parse(options, SqlRouteOptions.Execute), isOfQuery: false);
            JsonNode resolved = await ResolveAsync(server, id + form.ToParameters());

            Assert.Equal(outcome, (string?)resolved["outcome"]);
            Assert.Equal(original["results"]!.ToJsonString(), resolved["results"]!.ToJsonString());
            Assert.Equal((string?)original["error"], (string?)resolved["error"]);
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(ReplicationMode.Effects, "failed")]
    [InlineData(ReplicationMode.Statements, "unknown")]
    public async Task A_restart_never_turns_a_failure_into_a_success(ReplicationMode mode, string outcome)
    {
        string directory = Directory.CreateTempSubdirectory("graft-outcome-").FullName;
        try
        {
            string id;
            await using (SqliteServer first = await SqliteServer.StartAsync(null, directory, Configure))
            {
                await WriteAsync(first, Table);
                (id, _) = await WriteAsync(first, Duplicate);
                await first.Client.PostAsync("/snapshot");
            }

            await using SqliteServer server = await SqliteServer.StartAsync(null, directory, Configure);

            Assert.Equal(outcome, (string?)(await ResolveAsync(server, id))["outcome"]);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        void Configure(ServerOptions options) =>
            (options.StatementRules, options.HoldsConversion) = (
                mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                true
            );
    }

    [Fact]
    public async Task A_result_that_is_gone_is_reported_as_such()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        const string Large = """["UPDATE t SET a = 1 RETURNING zeroblob(300000)","INSERT INTO t VALUES (1)"]""";
        (string created, _) = await WriteAsync(server, Table);
        ulong session = await server.Server.Node.Group().OpenSessionAsync(TimeSpan.FromHours(1));
        (string large, _) = await WriteAsync(server, Large);
        await WriteAsync(server, Large, "", ("Idempotency-Key", $"{session}/1"));
        (string Id, string Outcome)[] lookups =
        [
            (large, "failed"),
            ($"{created}&commit", "applied"),
            ($"session={session}&sequence=1", "unknown"),
            ("session=999999&sequence=1", "unknown"),
        ];

        foreach ((string id, string outcome) in lookups)
        {
            JsonNode resolved = await ResolveAsync(server, id);

            Assert.Equal(outcome, (string?)resolved["outcome"]);
            Assert.Null(resolved["results"]);
            Assert.Contains("no longer", (string?)resolved["message"], StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_commit_that_had_a_conflict_resolves_as_rejected()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using SqliteServer server = await SqliteServer.StartAsync();
        await WriteAsync(server, Table);
        ulong session = await server.Server.Node.Group().OpenSessionAsync(TimeSpan.FromHours(1));
        await using SqlTransaction transaction = await server.Server.Database.BeginAsync(
            new() { IsOptimistic = true },
            cancellation: cancellation
        );
        await transaction.ExecuteAsync(new SqlRequest([new SqlStatement("DELETE FROM t RETURNING a")]), cancellation);
        await WriteAsync(server, """["UPDATE t SET a = 2"]""");
        TransactionConflictException conflict = await Assert.ThrowsAsync<TransactionConflictException>(async () =>
            await transaction.CommitAsync(new WriteOptions { Session = session, Sequence = 1 }, cancellation)
        );

        JsonNode resolved = await ResolveAsync(server, $"session={session}&sequence=1");

        Assert.Equal("rejected", (string?)resolved["outcome"]);
        Assert.Equal(conflict.Message, (string?)resolved["error"]);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_request_that_commits_resolves_to_the_results_of_its_statements()
    {
        // With an observer, the node repeats the slow statement after the commit has entered the log.
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.SqlObserver = new Swarm.ReexecutionAudit()
        );
        await WriteAsync(server, Table);
        const string Slow = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 300000) SELECT max(i) FROM n";

        JsonNode? resolved = await Poll.UntilAsync(TimeOutAsync, static each => (string?)each?["outcome"] == "applied");

        Assert.Equal("[[300000]]", resolved?["results"]?[0]?["values"]?.ToJsonString());

        async Task<JsonNode?> TimeOutAsync()
        {
            using HttpResponseMessage response = await server.Client.SendAsync(
                HttpMethod.Post,
                "/db/execute?tx=begin&commit&timeout=5ms",
                $"[\"UPDATE t SET a = ({Slow}) RETURNING a\"]"
            );
            return HttpCaller.Header(response, "X-Graft-Write") is { Length: > 0 } id
                ? await ResolveAsync(server, id)
                : null;
        }
    }

    [Fact]
    public void The_results_of_unconfirmed_commits_use_bounded_memory()
    {
        var results = new UnconfirmedResults();
        WriteId[] commits = [.. Enumerable.Range(1, 5).Select(static each => new WriteId(default, 7, (ulong)each))];

        foreach (WriteId commit in commits)
        {
            SqlValue[] values = [SqlValue.Zeros(commit == commits[^1] ? 3 << 20 : 1 << 20)];
            var rows = new SqlRows(0, [new SqlColumn("a", "", "")], values, 0, 0);
            results.Add(new UnknownOutcomeException("", commit), new SqlAnswer([rows], 0, null));
        }

        Assert.Equal([false, true, true, true, false], commits.Select(each => results.Find(each) is not null));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_restricted_user_sees_only_the_outcomes_of_their_own_writes()
    {
        await cluster.SetAsync("full", "read", "write");
        await cluster.SetAsync("ada", "write");
        await cluster.SetAsync("bob", "write");
        (string ofFull, _) = await WriteAsync(cluster.First, Table, "", SecuredServer.Basic("full"));
        (string ofAda, _) = await WriteAsync(cluster.First, Duplicate, "", SecuredServer.Basic("ada"));
        (string Id, string User, bool MaySee)[] lookups =
        [
            (ofAda, "ada", true),
            (ofAda, "full", true),
            (ofAda, "bob", false),
            (ofFull, "ada", false),
        ];

        foreach ((string id, string user, bool maySee) in lookups)
        {
            JsonNode resolved = await ResolveAsync(cluster.First, id, SecuredServer.Basic(user));

            Assert.Equal(maySee ? "failed" : "unknown", (string?)resolved["outcome"]);
            Assert.Equal(maySee, resolved["results"] is not null);
        }
    }

    [Theory]
    [InlineData("lossless")]
    [InlineData("rqlite")]
    public void The_write_header_repeats_the_format_of_the_request(string typing)
    {
        var context = new DefaultHttpContext();
        context.Request.QueryString = new QueryString($"?timeout=1s&typing={typing}&associative");
        var unknown = new UnknownOutcomeException("", new WriteId(default, 5, 2)) { IsCommitOnly = true };

        string header = Failures.DescribeLookup(context.Request, unknown);

        Assert.Equal($"session=5&sequence=2&commit&associative&typing={typing}", header);
    }

    // Returns the ID that the write would have had after a timeout.
    private static async Task<(string Id, JsonNode Response)> WriteAsync(
        SqliteServer server,
        string body,
        string options = "",
        params (string, string)[] headers
    )
    {
        string response = await server.Client.AskAsync(
            HttpMethod.Post,
            $"/db/execute?raft_index&{options}",
            body,
            headers: headers
        );
        JsonNode json = JsonNode.Parse(response[4..])!;
        GroupStatus status = await server.Server.Node.Group().StatusAsync();
        ulong origin = server.Server.Node.Group().Sessions.Origin.Value;
        return ($"entry={status.Term.Value}.{json["raft_index"]}&origin={origin}", json);
    }

    private static async Task<JsonNode> ResolveAsync(SqliteServer server, string id, params (string, string)[] headers)
    {
        string response = await server.Client.AskAsync(HttpMethod.Get, $"/api/v1/outcome?{id}", headers: headers);
        return JsonNode.Parse(response[4..])!;
    }
}
