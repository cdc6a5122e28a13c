using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Unmodified rqlite clients work with a Graft cluster: its JavaScript client, and curl calls as its documentation
/// shows them.
/// </summary>
[Trait("Tier", "All")]
[Trait("Needs", "RqliteJs")]
public sealed class RqliteClientTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly List<ExampleProcess> _nodes = [];
    private readonly List<string> _addresses = [];
    private readonly string _root = Directory.CreateTempSubdirectory("graft-rqlite-").FullName;
    private readonly NpmProject _client;

    public RqliteClientTests()
    {
        _client = new NpmProject(_root);
    }

    [Fact]
    public async Task The_javascript_client_works_unchanged()
    {
        _client.CopyFrom("RqliteJs");
        await StartAsync();

        (int code, string said) = await _client.RunAsync(
            "node",
            ["check.mjs", .. _addresses.Select(address => $"http://{address}")],
            _bound.Token
        );

        Assert.True(code == 0, said);
        Assert.Contains("All of it went.", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Curl_calls_work_as_rqlite_documents_them()
    {
        await StartAsync();

        // Rotate through the nodes, because any node accepts any request.
        foreach ((int number, (string call, string answer)) in CurlCalls.All.Index())
        {
            string real = call.Replace(
                "localhost:4001",
                _addresses[number % _addresses.Count].Replace("127.0.0.1", "localhost", StringComparison.Ordinal),
                StringComparison.Ordinal
            );
            (int code, string said) = await _client.RunAsync("bash", ["-c", real], _bound.Token);

            Assert.True(code == 0, $"{call}\nended with {code}: {said}");
            Assert.True(Timeless(said) == Timeless(answer), $"{call}\nanswered:\n{said}\nand not:\n{answer}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess node in _nodes)
        {
            await node.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private async Task StartAsync()
    {
        for (int i = 0; i < 3; i++)
        {
            string[] how = i == 0 ? ["--bootstrap"] : ["-c", _addresses[0]];
            _nodes.Add(
                ExampleProcess.Start(
                    GraftCommand.Project,
                    ["start", "127.0.0.1:0", "--data", Path.Join(_root, $"n{i}"), "--tied", "--json", .. how]
                )
            );
            _addresses.Add((await _nodes[i].ReadAsync("\"address\":\"", _bound.Token)).Split('"')[0]);
        }
    }

    // Removes timings, which vary, and normalizes the JSON formatting.
    private static string Timeless(string answer)
    {
        if (!answer.TrimStart().StartsWith('{'))
        {
            return answer.Trim();
        }

        JsonNode json = JsonNode.Parse(answer)!;
        foreach (JsonNode? timed in (JsonNode?[])[json, .. json["results"] as JsonArray ?? []])
        {
            (timed as JsonObject)?.Remove("time");
        }

        return json.ToJsonString();
    }
}
