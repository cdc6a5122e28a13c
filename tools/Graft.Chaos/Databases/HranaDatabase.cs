using System.Text.Json;

namespace Graft.Chaos;

/// <summary>Accesses the database through the libSQL client protocol over HTTP.</summary>
/// <param name="nodes">Chooses the node to call.</param>
/// <param name="http">The HTTP client.</param>
internal sealed class HranaDatabase(NodeChoice nodes, HttpClient http) : IDatabase
{
    public string Name => "libsql";

    public void Dispose() => http.Dispose();

    public Task<Answer> ReadAsync(string sql) => AskAsync(new { type = "execute", stmt = new { sql } });

    // If a statement fails, the stream closes with the transaction open, which rolls it back.
    public Task<Answer> WriteAsync(IReadOnlyList<string> sql) =>
        sql is [var only]
            ? AskAsync(new { type = "execute", stmt = new { sql = only } })
            : AskAsync(new { type = "sequence", sql = $"BEGIN IMMEDIATE; {string.Join("; ", sql)}; COMMIT" });

    private async Task<Answer> AskAsync(object request)
    {
        try
        {
            using HttpResponseMessage response = await http.PostAsync(
                new Uri(nodes.Draw(), "v3/pipeline"),
                JsonContent.Create(new { requests = (object[])[request, new { type = "close" }] })
            );
            string text = await response.Content.ReadAsStringAsync();
            if (!response.IsSuccessStatusCode)
            {
                return Answer.Not(isUnknown: true, $"{(int)response.StatusCode} {text}");
            }

            using JsonDocument document = JsonDocument.Parse(text);
            JsonElement result = document.RootElement.GetProperty("results")[0];
            if (result.GetProperty("type").GetString() == "error")
            {
                JsonElement error = result.GetProperty("error");
                string code = error.TryGetProperty("code", out JsonElement codeElement)
                    ? codeElement.GetString() ?? ""
                    : "";
                return Answer.Not(code == "OUTCOME_UNKNOWN", $"{code} {error.GetProperty("message").GetString()}");
            }

            return Answer.Found(
                result.GetProperty("response").TryGetProperty("result", out JsonElement found)
                && found.TryGetProperty("rows", out JsonElement rows)
                    ? rows.EnumerateArray().Select(static row => row[0].GetProperty("value").ToString())
                    : []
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
