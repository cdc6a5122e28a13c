using System.Globalization;
using System.Text.Json;

namespace Graft.Chaos;

/// <summary>Accesses the database through the HTTP API of any node.</summary>
/// <param name="nodes">Chooses the node to call.</param>
/// <param name="http">The HTTP client.</param>
/// <param name="isQueued">Whether writes go through the node's write queue and wait for completion.</param>
internal sealed class HttpDatabase(NodeChoice nodes, HttpClient http, bool isQueued = false) : IDatabase
{
    public string Name => isQueued ? "queue" : "http";

    public void Dispose() => http.Dispose();

    public Task<Answer> ReadAsync(string sql) =>
        AskAsync("db/query?level=linearizable&timeout=10s&max_rows=10000000&max_bytes=67108864", [sql]);

    public Task<Answer> WriteAsync(IReadOnlyList<string> sql) =>
        AskAsync($"db/execute?transaction&timeout=10s{(isQueued ? "&queue&wait" : "")}", sql);

    private async Task<Answer> AskAsync(string path, IReadOnlyList<string> sql)
    {
        try
        {
            using HttpResponseMessage response = await http.PostAsync(
                new Uri(nodes.Draw(), path),
                JsonContent.Create(sql)
            );
            string text = await response.Content.ReadAsStringAsync();
            if (!response.IsSuccessStatusCode)
            {
                bool isRejected =
                    response.Headers.TryGetValues("X-Graft-Outcome", out IEnumerable<string>? outcome)
                    && outcome.Single() == "rejected";
                return Answer.Not(!isRejected, $"{(int)response.StatusCode} {text}");
            }

            using JsonDocument document = JsonDocument.Parse(text);
            JsonElement[] results = [.. document.RootElement.GetProperty("results").EnumerateArray()];
            foreach (JsonElement result in results)
            {
                if (result.TryGetProperty("error", out JsonElement error))
                {
                    return Answer.Not(isUnknown: false, error.GetString()!);
                }
            }

            return Answer.Found(
                results[^1].TryGetProperty("values", out JsonElement rows)
                    ? rows.EnumerateArray().Select(static row => row[0].ToString())
                    : [],
                response.Headers.TryGetValues("X-Graft-Index", out IEnumerable<string>? index) && !isQueued
                    ? long.Parse(index.Single(), CultureInfo.InvariantCulture)
                    : null
            );
        }
        catch (HttpRequestException exception)
        {
            return Answer.Not(exception.HttpRequestError != HttpRequestError.ConnectionError, exception.Message);
        }
        catch (Exception late) when (late is TaskCanceledException or IOException)
        {
            return Answer.Not(isUnknown: true, late.Message);
        }
    }
}
