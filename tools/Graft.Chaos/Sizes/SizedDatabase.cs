using System.Text.Json;

namespace Graft.Chaos;

/// <summary>Calls nodes over HTTP and retries failed requests until they succeed.</summary>
/// <param name="nodes">The nodes.</param>
/// <param name="members">The number of nodes, from the start of the list, that receive cluster-wide requests.</param>
internal sealed class SizedDatabase(IReadOnlyList<Uri> nodes, int members) : IDisposable
{
    private const string WritePath = "db/execute?timeout=10m";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(20) };

    public void Dispose() => _http.Dispose();

    /// <summary>Runs a statement, which must be safe to apply twice.</summary>
    /// <param name="place">The index of the node to try first.</param>
    /// <param name="statement">The SQL text followed by its parameters.</param>
    /// <param name="cancellation">Stops the retries.</param>
    internal Task WriteAsync(int place, object[] statement, CancellationToken cancellation) =>
        PostAsync(place, WritePath, statement, cancellation);

    /// <summary>Runs a statement with an increased step budget.</summary>
    /// <remarks>A node runs such writes one at a time, so they would queue up if many clients sent them.</remarks>
    internal Task WriteLongAsync(string sql, CancellationToken cancellation) =>
        PostAsync(0, $"{WritePath}&step_budget=100000000", [sql], cancellation);

    /// <summary>Reads one value with a linearizable query.</summary>
    internal Task<string> ReadAsync(int place, string sql, CancellationToken cancellation) =>
        InsistAsync(
            place,
            node => new HttpRequestMessage(HttpMethod.Get, new Uri(node, QueryOf("linearizable", sql))),
            cancellation
        );

    /// <summary>Reads one value from a node's local state.</summary>
    internal Task<string> ReadOwnAsync(int place, string sql, CancellationToken cancellation) =>
        InsistAsync(
            0,
            _ => new HttpRequestMessage(HttpMethod.Get, new Uri(nodes[place], QueryOf("none", sql))),
            cancellation
        );

    /// <summary>Finds the leader.</summary>
    /// <returns>The leader's address.</returns>
    internal async Task<string> FindLeaderAsync(CancellationToken cancellation)
    {
        for (int place = 0; ; place = (place + 1) % members)
        {
            using HttpResponseMessage answer = await _http.GetAsync(new Uri(nodes[place], "leader"), cancellation);
            if (answer.IsSuccessStatusCode)
            {
                using JsonDocument found = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(cancellation));
                return found.RootElement.GetProperty("addr").GetString()!;
            }

            await Task.Delay(Pause, cancellation);
        }
    }

    /// <summary>Waits until a node has caught up with all acknowledged writes.</summary>
    internal async Task WaitUntilReadyAsync(int place, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                using HttpResponseMessage answer = await _http.GetAsync(
                    new Uri(nodes[place], "readyz?sync&timeout=10s"),
                    cancellation
                );
                if (answer.IsSuccessStatusCode)
                {
                    return;
                }
            }
            catch (HttpRequestException)
            {
                // The node isn't up yet.
            }

            await Task.Delay(Pause, cancellation);
        }
    }

    private static string QueryOf(string level, string sql) =>
        $"db/query?level={level}&timeout=10m&db_timeout=10m&q={Uri.EscapeDataString(sql)}";

    private Task<string> PostAsync(int place, string path, object[] statement, CancellationToken cancellation) =>
        InsistAsync(
            place,
            node => new HttpRequestMessage(HttpMethod.Post, new Uri(node, path))
            {
                Content = JsonContent.Create(new[] { statement }),
            },
            cancellation
        );

    private async Task<string> InsistAsync(
        int place,
        Func<Uri, HttpRequestMessage> newRequest,
        CancellationToken cancellation
    )
    {
        for (int tries = 0; ; tries++)
        {
            try
            {
                using HttpRequestMessage request = newRequest(nodes[(place + tries) % members]);
                using HttpResponseMessage answer = await _http.SendAsync(request, cancellation);
                string text = await answer.Content.ReadAsStringAsync(cancellation);
                if (answer.IsSuccessStatusCode)
                {
                    return ValueOf(text);
                }

                if ((int)answer.StatusCode < 500)
                {
                    throw new InvalidDataException($"{(int)answer.StatusCode} {text}");
                }
            }
            catch (Exception exception) when (exception is HttpRequestException or IOException)
            {
                // That node is down.
            }

            await Task.Delay(Pause, cancellation);
        }
    }

    private static string ValueOf(string text)
    {
        using JsonDocument document = JsonDocument.Parse(text);
        JsonElement result = document.RootElement.GetProperty("results")[0];
        if (result.TryGetProperty("error", out JsonElement error))
        {
            // A duplicate column means that an earlier attempt succeeded but its response was lost.
            string why = error.GetString()!;
            return why.Contains("duplicate column name", StringComparison.Ordinal)
                ? ""
                : throw new InvalidDataException(why);
        }

        return result.TryGetProperty("values", out JsonElement rows) && rows.GetArrayLength() > 0
            ? rows[0][0].ToString()
            : "";
    }
}
