using System.Text.Json.Nodes;

namespace Graft.Bench.Http;

/// <summary>Posts a request that must succeed, and parses the response.</summary>
internal static class JsonPost
{
    internal static async Task<JsonNode> SendAsync(
        HttpClient http,
        string path,
        HttpContent body,
        CancellationToken stop
    )
    {
        using HttpResponseMessage response = await http.PostAsync(new Uri(path, UriKind.Relative), body, stop);
        string text = await response.Content.ReadAsStringAsync(stop);
        return response.IsSuccessStatusCode && !text.Contains("\"error\"", StringComparison.Ordinal)
            ? JsonNode.Parse(text)!
            : throw new BenchmarkFailedException($"POST {path} failed: {text}");
    }
}
