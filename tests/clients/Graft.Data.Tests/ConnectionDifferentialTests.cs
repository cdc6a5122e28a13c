using System.Text.Json.Nodes;
using Graft.Swarm;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Data.Tests;

/// <summary>ADO.NET connections and libSQL streams give the results, errors and contents of plain SQLite.</summary>
public sealed class ConnectionDifferentialTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Scripts_have_the_same_outcomes_as_in_SQLite(bool isLibsql)
    {
        var audit = new ReexecutionAudit();
        await using GraftTestServer server = await GraftTestServer.StartAsync(
            new GraftTestServerOptions
            {
                Configure = options => (options.DefaultTimeout, options.SqlObserver) = (HangLimit.Duration, audit),
            },
            Token
        );
        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };

        foreach (int seed in ConnectionScript.Seeds)
        {
            await CompareAsync(ConnectionScript.Generate(seed), isWhole: false);
            await CompareAsync(ConnectionScript.Generate(seed, isUnit: true), isWhole: true);
        }

        await CompareAsync(ConnectionScript.WithLargeTemporary(isInTransaction: isLibsql), isWhole: true);
        Assert.InRange(audit.Entries, 10, int.MaxValue);

        async Task CompareAsync(ConnectionScript script, bool isWhole)
        {
            await using var other = new GraftConnection($"{server.ConnectionString};Default Timeout=0");
            await using var connection = new GraftConnection(other.ConnectionString);
            await other.OpenAsync(Token);
            await connection.OpenAsync(Token);
            await other.SendAsync(ConnectionScript.Reset, Token);
            var stream = new LibsqlStream(http, new Uri($"http://{server.Server.Address}/v2/pipeline"));
            Task<string> RunAsync(string sql) => isLibsql ? stream.SendAsync(sql, isWhole) : SendAsync(connection, sql);

            if (isWhole)
            {
                string outcome = await RunAsync(script.Text);
                Assert.False(ConnectionScript.IsError(outcome), script.Text + outcome);
            }
            else
            {
                await script.CompareAsync(RunAsync);
            }

            string contents = await SendAsync(other, ConnectionScript.ContentsQuery);
            Assert.True(script.Contents == contents, $"{script.Text}SQLite: {script.Contents}\nGraft: {contents}");
            Assert.True(audit.Miss is null, script.Text + audit.Miss);
        }
    }

    private static async Task<string> SendAsync(GraftConnection connection, string sql)
    {
        try
        {
            return $"{await connection.FetchAsync(sql, Token)}";
        }
        catch (GraftSqlException failed)
        {
            return ConnectionScript.Error + failed.Message.Split('\'', 2)[1][..^2];
        }
    }

    private sealed class LibsqlStream(HttpClient http, Uri address)
    {
        private string? _baton;

        internal async Task<string> SendAsync(string sql, bool isScript)
        {
            JsonObject request = isScript
                ? new() { ["type"] = "sequence", ["sql"] = sql }
                : new()
                {
                    ["type"] = "execute",
                    ["stmt"] = new JsonObject { ["sql"] = sql },
                };
            var body = new JsonObject { ["baton"] = _baton, ["requests"] = new JsonArray(request) };
            using var content = new StringContent(body.ToJsonString(), null, "application/json");
            using HttpResponseMessage response = await http.PostAsync(address, content, Token);
            JsonNode reply = JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!;
            _baton = (string?)reply["baton"];
            JsonNode result = reply["results"]![0]!;
            return result["error"] is { } error
                ? ConnectionScript.Error + (string?)error["message"]
                : $"{result["response"]!["result"]?["rows"]!.AsArray().LastOrDefault()?[0]!["value"]}";
        }
    }
}
