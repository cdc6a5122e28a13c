using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Graft.Sqlite;
using Graft.Swarm;

namespace Graft.Server.Tests;

/// <summary>
/// Sends the inputs of <c>./swarm --layer input</c> to three full nodes in rotation, as libSQL's clients would.
/// </summary>
public sealed partial class HranaInputTests
{
    private const int Inputs = 400;

    [Fact]
    [Trait("Tier", "All")]
    public async Task Three_nodes_answer_libSQL_as_SQLite_does_and_have_its_rows()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer second = await SqliteServer.StartAsync(first);
        await using SqliteServer third = await SqliteServer.StartAsync(first);
        SqliteServer[] servers = [first, second, third];
        using var plain = new PlainDatabase(new StoppedClock());
        SqlRequest[] requests =
        [
            .. new InputDraws(seed: 1)
                .Script(Inputs)
                .SelectMany(static step => step.Calls)
                .SelectMany(static call => call.Statements)
                .Where(IsFit)
                .Select(static one => new SqlRequest([one])),
        ];

        for (int i = 0; i < requests.Length; i++)
        {
            string sql = requests[i].Statements[0].Sql;
            JsonNode result = await ExecuteAsync(servers[i % servers.Length], sql);

            string? error = result["error"]?["message"]?.GetValue<string>();
            if (error is not null && KnownRefusals.Knows(new SqlFailure(0, 0, error)))
            {
                continue;
            }

            SqlResult expected = plain.Run(requests[i], seed: 0, answered: [])[0];
            Assert.True(error == (expected as SqlFailure)?.Message, $"{sql}\nSQLite: {expected}\nGraft: {error}");
            JsonNode? rows = result["response"]?["result"]?["rows"];
            Assert.Equal((expected as SqlRows)?.Count ?? 0, rows?.AsArray().Count ?? 0);
        }

        string contents = await Contents.AllAsync(sql =>
            Task.FromResult<IReadOnlyList<SqlResult>>(plain.Ask(RequestOf(sql), []))
        );
        foreach (SqliteServer server in servers)
        {
            Assert.Null(server.Server.Node.Group().Halted);
            Assert.Equal(contents, await Contents.AllAsync(sql => AskAsync(server, sql)));
        }
    }

    // Accepts only single statements that use neither time nor randomness, which are not reproducible here.
    private static bool IsFit(SqlStatement statement) =>
        statement.Parameters.Count == 0 && !Changing().IsMatch(statement.Sql) && statement.Split().Count == 1;

    private static SqlRequest RequestOf(string sql) => new([new SqlStatement(sql)]);

    private static async Task<IReadOnlyList<SqlResult>> AskAsync(SqliteServer server, string sql)
    {
        SqlRead read = await server.Server.Database.QueryAsync(
            new SqlQuery(RequestOf(sql).Statements),
            ReadConsistency.Linearizable,
            default,
            TestContext.Current.CancellationToken
        );
        return read.Answer.Results;
    }

    private static async Task<JsonNode> ExecuteAsync(SqliteServer server, string sql)
    {
        var statement = new JsonObject { ["sql"] = sql };
        var asked = new JsonObject
        {
            ["requests"] = new JsonArray(
                new JsonObject { ["type"] = "execute", ["stmt"] = statement },
                new JsonObject { ["type"] = "close" }
            ),
        };
        string answer = await server.Client.PostAsync("/v3/pipeline", asked.ToJsonString());
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonNode.Parse(answer[4..])!["results"]![0]!;
    }

    [GeneratedRegex(
        "random|changes|last_insert|locale|now|date|time|julian|unixepoch|current_|begin|commit|rollback|vacuum|pragma"
            + "|analyze",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Changing();
}
