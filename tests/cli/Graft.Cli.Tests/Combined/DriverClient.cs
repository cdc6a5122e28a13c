using System.Text.Json.Nodes;

namespace Graft.Cli.Tests;

/// <summary>Uses Graft's additions to Hrana, and checks each response against the lookup of its key.</summary>
internal sealed class DriverClient(ProtocolClient.Target target) : JsonClient(target)
{
    private const string Path = "v3-graft/pipeline";

    private string? _session;
    private string? _baton;
    private string? _state;
    private int _number;
    private bool _isLost;

    internal override Task ExecuteAsync(string sql) => SendAsync([sql]);

    internal override Task ExecuteBatchAsync(IReadOnlyList<string> statements) =>
        SendAsync(["BEGIN IMMEDIATE", .. statements, "COMMIT"]);

    private async Task SendAsync(string[] statements)
    {
        if (_isLost)
        {
            _isLost = statements is not ["ROLLBACK" or "COMMIT"];
            Assert.True(statements is ["ROLLBACK"], "The transaction was lost.");
            return;
        }

        _session ??= (string?)(await AskAsync(new JsonObject { ["type"] = "open_session" }))["session"];
        var key = new JsonObject { ["session"] = _session, ["number"] = ++_number };
        var pipeline = new JsonObject
        {
            ["baton"] = _baton,
            ["state"] = _baton is null ? _state : null,
            ["key"] = key.DeepClone(),
            ["requests"] = new JsonArray([.. statements.Select(Execute)]),
        };
        (_isLost, _baton) = (_baton is not null, null);
        JsonNode response = JsonNode.Parse(await PostAsync(Path, pipeline))!;
        (_baton, _state) = ((string?)response["baton"], (string?)response["state"] ?? _state);
        _isLost = (string?)response["transaction"] == "lost";
        if (statements.Length > 1 && _baton is not null)
        {
            await SendAsync(["ROLLBACK"]);
        }

        Check(response.ToJsonString());

        // Every transaction of the test writes to the ledger.
        if (statements is [.., "COMMIT"])
        {
            JsonNode lookup = await AskAsync(new JsonObject { ["type"] = "outcome", ["key"] = key });
            Assert.Equal("applied", (string?)lookup["outcome"]);
        }

        static JsonNode Execute(string sql) =>
            new JsonObject
            {
                ["type"] = "execute",
                ["stmt"] = new JsonObject { ["sql"] = sql },
            };
    }

    private async Task<JsonNode> AskAsync(JsonObject request)
    {
        string response = await PostAsync(Path, new JsonObject { ["requests"] = new JsonArray(request) });
        return JsonNode.Parse(response)!["results"]![0]!["response"] ?? throw new HttpRequestException(response);
    }
}
