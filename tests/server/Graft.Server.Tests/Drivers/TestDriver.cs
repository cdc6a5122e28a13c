using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>One connection of a client of <see cref="JsonDriverApi"/>, without any retries.</summary>
internal sealed class TestDriver(SqliteServer server, (string, string)[] headers)
{
    private string? _state;
    private int _number;

    /// <summary>The node that receives the next request.</summary>
    internal SqliteServer Server { get; set; } = server;

    internal string? Session { get; private set; }

    internal string? Baton { get; private set; }

    internal string? Transaction { get; private set; }

    internal int? LockTimeout { get; set; }

    internal static async Task<TestDriver> OpenAsync(SqliteServer server, params (string, string)[] headers)
    {
        var driver = new TestDriver(server, headers);
        JsonNode response = await driver.SendAsync("""{"type":"open_session"}""");
        driver.Session = (string?)response["results"]![0]!["response"]!["session"];
        return driver;
    }

    internal static string Execute(string sql) =>
        new JsonObject
        {
            ["type"] = "execute",
            ["stmt"] = new JsonObject { ["sql"] = sql },
        }.ToJsonString();

    /// <summary>Returns the code of a pipeline's error, or null.</summary>
    internal static string? CodeOf(JsonNode response) => (string?)response["results"]!.AsArray()[^1]!["error"]?["code"];

    internal static string RowsOf(JsonNode result) =>
        string.Join(
            ';',
            result["rows"]!
                .AsArray()
                .Select(static row => string.Join(',', row!.AsArray().Select(static value => value!["value"])))
        );

    internal JsonObject NextKey() => new() { ["session"] = Session, ["number"] = ++_number };

    /// <summary>Sends each statement with its own key. Returns the last statement's rows or error.</summary>
    internal async Task<string> RunAsync(params string[] statements)
    {
        string text = "";
        foreach (string sql in statements)
        {
            Assert.DoesNotMatch("^error", text);
            JsonNode result = (await SendAsync(Session is null ? null : NextKey(), Execute(sql)))["results"]![0]!;
            text = result["error"] is { } error
                ? $"error {error["sqlite_code"]}: {error["message"]}"
                : RowsOf(result["response"]!["result"]!);
        }

        return text;
    }

    /// <summary>Returns the types of a cursor's entries.</summary>
    internal async Task<string[]> RunCursorAsync(string[] statements)
    {
        JsonObject body = CreateBody(NextKey());
        body["batch"] = new JsonObject
        {
            ["steps"] = new JsonArray([.. statements.Select(static sql => JsonNode.Parse(Execute(sql)))]),
        };
        string response = await PostAsync("/v3-graft/cursor", body.ToJsonString());
        JsonNode[] lines = [.. response.Split('\n').Skip(1).Select(static line => JsonNode.Parse(line)!)];
        Accept(lines[^1]);
        return [.. lines.Select(static line => (string)line["type"]!)];
    }

    /// <summary>Sends a statement, but keeps the old state, as if the response were lost.</summary>
    internal async Task<JsonNode> LoseAsync(string sql)
    {
        JsonNode response = await PostAsync(NextKey(), [Execute(sql)]);
        Baton = null;
        return response;
    }

    /// <summary>Looks up a key, by default the last one.</summary>
    internal async Task<JsonNode> ResolveAsync(JsonObject? key = null)
    {
        key ??= new JsonObject { ["session"] = Session, ["number"] = _number };
        JsonNode response = await SendAsync($$"""{"type":"outcome","key":{{key.ToJsonString()}}}""");
        return response["results"]![0]!["response"] ?? throw new InvalidOperationException(response.ToJsonString());
    }

    internal Task<JsonNode> SendAsync(string request) => SendAsync(null, request);

    internal async Task<JsonNode> SendAsync(JsonObject? key, params string[] requests) =>
        Accept(await PostAsync(key, requests));

    internal Task<string> PostAsync(string path, string body) =>
        Server.Client.AskAsync(HttpMethod.Post, path, body, headers: headers);

    private async Task<JsonNode> PostAsync(JsonObject? key, string[] requests)
    {
        JsonObject body = CreateBody(key);
        body["requests"] = JsonNode.Parse($"[{string.Join(',', requests)}]");
        string response = await PostAsync("/v3-graft/pipeline", body.ToJsonString());
        Assert.StartsWith("200 ", response, StringComparison.Ordinal);
        return JsonNode.Parse(response[4..])!;
    }

    private JsonObject CreateBody(JsonObject? key) =>
        new()
        {
            ["baton"] = Baton,
            ["state"] = Baton is null ? _state : null,
            ["key"] = key?.DeepClone(),
            ["lock_timeout_ms"] = LockTimeout,
        };

    private JsonNode Accept(JsonNode end)
    {
        (Baton, Transaction, _state) = (
            (string?)end["baton"],
            (string?)end["transaction"],
            (string?)end["state"] ?? _state
        );
        Assert.Equal(Transaction == "open", Baton is not null);
        return end;
    }
}
