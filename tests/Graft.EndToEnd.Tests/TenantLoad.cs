using System.Text.Json;
using System.Text.Json.Nodes;

namespace Graft.EndToEnd.Tests;

/// <summary>The large requests of a named database's clients. Each returns null, or else why it failed.</summary>
/// <remarks>Each request can be repeated after any failure.</remarks>
internal sealed class TenantLoad(GraftNodes nodes, HttpClient http, int number)
{
    /// <summary>Together about 1 MiB, which is too large for one log entry.</summary>
    internal const int Rows = 256;
    internal const int RowBytes = 4000;

    private string Name => $"tenant{number}";

    // The databases are spread over the nodes, so that followers forward requests and serve queries.
    private int Node => number % nodes.Addresses.Count;

    internal async Task<string?> CreateAsync()
    {
        string? failure = await PostAsync(Node, "/api/v1/databases?timeout=60s", new { name = Name });
        return failure?.Contains("already exists", StringComparison.Ordinal) == false
            ? failure
            : await ExecuteAsync(Node, "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, round, body)");
    }

    internal Task<string?> WriteAsync(int round) => WriteAsync(round, Node);

    internal Task<string?> WriteAsync(int round, int node) =>
        ExecuteAsync(
            node,
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
                + $"REPLACE INTO t SELECT i, {round}, randomblob({RowBytes}) FROM n LIMIT {Rows}"
        );

    internal Task<string?> QueryAsync() => PostAsync(Node, PathOf("/db/query"), (string[])["SELECT * FROM t"]);

    /// <summary>Changes every row in a transaction that stays open between two requests.</summary>
    internal async Task<string?> TransactAsync(int round)
    {
        const string Path = "/v2/pipeline";
        object[] first =
        [
            Step("BEGIN IMMEDIATE"),
            Step($"UPDATE t SET round = {round}, body = randomblob({RowBytes})"),
        ];
        (string? failure, byte[] body) = await SendAsync(
            Node,
            PathOf(Path),
            JsonContent.Create(new { requests = first })
        );
        string? baton = body is [(byte)'{', ..] ? (string?)JsonNode.Parse(body)!["baton"] : null;
        object[] last = [Step(failure is null ? "COMMIT" : "SELECT 1"), new { type = "close" }];
        string? ending = await PostAsync(Node, PathOf(Path), new { baton, requests = last });
        return failure ?? ending;

        static object Step(string sql) => new { type = "execute", stmt = new { sql } };
    }

    internal async Task<string?> SnapshotAsync()
    {
        string?[] failures = await Task.WhenAll(
            nodes.Addresses.Select((_, node) => PostAsync(node, PathOf("/snapshot"), ""))
        );
        return Array.Find(failures, static failure => failure is not null);
    }

    /// <summary>Replaces the database with a backup of itself.</summary>
    internal async Task<string?> RestoreAsync()
    {
        (string? failure, byte[] backup) = await SendAsync(Node, PathOf("/db/backup"), content: null);
        return failure ?? (await SendAsync(Node, PathOf("/db/load"), new ByteArrayContent(backup))).Failure;
    }

    /// <summary>Checks that a node's own copy has all rows of a round.</summary>
    internal async Task<string?> VerifyAsync(int round, int node)
    {
        string[] sql = [$"SELECT sum(length(body)) FROM t WHERE round = {round}"];
        (string? failure, byte[] body) = await SendAsync(
            node,
            PathOf("/db/query") + "&level=linearizable",
            JsonContent.Create(sql)
        );
        if (failure is null)
        {
            Assert.Equal($"[[{Rows * RowBytes}]]", JsonNode.Parse(body)!["results"]![0]!["values"]!.ToJsonString());
        }

        return failure;
    }

    private string PathOf(string route) => $"{route}?database={Name}&timeout=60s";

    private Task<string?> ExecuteAsync(int node, string sql) => PostAsync(node, PathOf("/db/execute"), (string[])[sql]);

    private async Task<string?> PostAsync<T>(int node, string path, T body) =>
        (await SendAsync(node, path, new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body)))).Failure;

    private async Task<(string? Failure, byte[] Body)> SendAsync(int node, string path, HttpContent? content)
    {
        using var request = new HttpRequestMessage(
            content is null ? HttpMethod.Get : HttpMethod.Post,
            new Uri($"http://{nodes.Addresses[node]}{path}")
        );
        request.Content = content;
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, nodes.Bound);
            byte[] body = await response.Content.ReadAsByteArrayAsync(nodes.Bound);
            bool isDone = response.IsSuccessStatusCode && body.AsSpan().IndexOf("\"error\""u8) < 0;
            string text = System.Text.Encoding.UTF8.GetString(body.AsSpan(0, Math.Min(body.Length, 500)));
            return (isDone ? null : $"{path}: {(int)response.StatusCode} {text}", body);
        }
        catch (HttpRequestException failure)
        {
            return ($"{path}: {failure.Message}", []);
        }
    }
}
