using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs interactive transactions through one node with the libSQL protocol, one statement in each request. Each reads
/// the number of rows and inserts the next, so an acknowledged row that is lost gives its ID to another transaction.
/// </summary>
internal sealed class TransactionWriter(HttpClient http, string address)
{
    internal const string Schema = "CREATE TABLE transactions(id INTEGER PRIMARY KEY, attempt TEXT)";
    internal const string Query = "SELECT id, attempt FROM transactions";

    private readonly ConcurrentDictionary<string, long> _committed = new(StringComparer.Ordinal);
    private int _attempts;
    private string? _baton;

    internal int Commits => _committed.Count;

    internal string LastFailure { get; private set; } = "";

    internal async Task RunAsync(CancellationToken stop, CancellationToken cancellation)
    {
        while (!stop.IsCancellationRequested)
        {
            await Poll.UntilAsync(
                async () => stop.IsCancellationRequested || await TryCommitAsync(cancellation),
                () => LastFailure
            );
        }
    }

    /// <summary>Returns one line for each acknowledged transaction that the rows of <see cref="Query"/> lack.</summary>
    internal IEnumerable<string> Compare(JsonElement[] rows) =>
        _committed
            .Select(static each => (Id: each.Value, Attempt: each.Key))
            .Except(rows.Select(static row => (Id: row[0].GetInt64(), Attempt: row[1].GetString()!)))
            .Select(static lost => $"The transaction {lost.Attempt} inserted row {lost.Id}, which is lost.");

    private async Task<bool> TryCommitAsync(CancellationToken cancellation)
    {
        string attempt = $"{address}/{++_attempts}";
        try
        {
            await SendAsync("BEGIN IMMEDIATE", cancellation);
            JsonNode count = await SendAsync("SELECT count(*) + 1 FROM transactions", cancellation);
            long id = long.Parse((string)count["result"]!["rows"]![0]![0]!["value"]!, CultureInfo.InvariantCulture);
            await SendAsync($"INSERT INTO transactions VALUES ({id}, '{attempt}')", cancellation);
            await SendAsync("COMMIT", cancellation);
            _committed[attempt] = id;
            return true;
        }
        catch (HttpRequestException failure)
        {
            LastFailure = $"{attempt}: {failure.Message}";
            return false;
        }
        finally
        {
            await CloseAsync(cancellation);
        }
    }

    // An open stream would hold the write lock until it expires.
    private async Task CloseAsync(CancellationToken cancellation)
    {
        try
        {
            await SendAsync(sql: null, cancellation);
        }
        catch (HttpRequestException)
        {
            // The node is down, or has closed the stream.
        }

        _baton = null;
    }

    // Without SQL, the request closes the stream.
    private async Task<JsonNode> SendAsync(string? sql, CancellationToken cancellation)
    {
        JsonObject request = sql is null
            ? new() { ["type"] = "close" }
            : new()
            {
                ["type"] = "execute",
                ["stmt"] = new JsonObject { ["sql"] = sql },
            };
        var pipeline = new JsonObject { ["baton"] = _baton, ["requests"] = new JsonArray(request) };
        using var body = new StringContent(pipeline.ToJsonString(), Encoding.UTF8, "application/json");
        var url = new Uri($"http://{address}/v2/pipeline");
        using HttpResponseMessage response = await http.PostAsync(url, body, cancellation);
        string text = await response.Content.ReadAsStringAsync(cancellation);
        JsonNode? answer = response.IsSuccessStatusCode ? JsonNode.Parse(text) : null;
        _baton = (string?)answer?["baton"] ?? _baton;
        return answer?["results"]?[0]?["response"] ?? throw new HttpRequestException($"{sql} failed: {text}");
    }
}
