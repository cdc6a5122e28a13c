using System.Globalization;
using System.Text.Json;

namespace Graft.EndToEnd.Tests;

/// <summary>Three nodes that replicate effects, and the HTTP requests that tests send to them.</summary>
/// <param name="workload">How long the test runs by design.</param>
internal sealed class EffectsNodes(TimeSpan workload) : IAsyncDisposable
{
    internal const int Count = 3;

    private readonly HttpClient _http = new() { Timeout = Timeout.InfiniteTimeSpan };

    internal GraftNodes Nodes { get; } = new(workload);

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Nodes.DisposeAsync();
    }

    /// <summary>Sends a write with the largest step budget.</summary>
    /// <returns>Null if the write succeeded; otherwise the response, or the reason that there was none.</returns>
    internal async Task<string?> TryWriteAsync(int node, string sql)
    {
        try
        {
            using HttpResponseMessage response = await _http.PostAsJsonAsync(
                UrlOf(node, "/db/execute?step_budget=100000000&timeout=600s"),
                (string[])[sql],
                Nodes.Bound
            );
            string text = await response.Content.ReadAsStringAsync(Nodes.Bound);
            return response.IsSuccessStatusCode && !text.Contains("\"error\"", StringComparison.Ordinal)
                ? null
                : $"{(int)response.StatusCode} {text}";
        }
        catch (HttpRequestException failure)
        {
            return failure.Message;
        }
    }

    internal async Task WriteAsync(int node, string sql)
    {
        string? failure = await TryWriteAsync(node, sql);
        Assert.True(failure is null, $"{sql}: {failure}\n{Nodes.Said}");
    }

    /// <summary>Returns the first value of a linearizable query.</summary>
    internal async Task<string> ReadAsync(int node, string sql)
    {
        const string Query = "/db/query?level=linearizable&timeout=600s&db_timeout=300s&q=";
        JsonElement result = (await GetAsync(node, Query + Uri.EscapeDataString(sql))).GetProperty("results")[0];
        Assert.True(result.TryGetProperty("values", out JsonElement values), $"{sql}: {result}");
        return values[0][0].ToString();
    }

    /// <summary>Returns a number in the <c>raft</c> section of a node's status.</summary>
    internal async Task<long> ReadRaftAsync(int node, string name) =>
        (await GetAsync(node, "/status")).GetProperty("store").GetProperty("raft").GetProperty(name).GetInt64();

    /// <summary>Returns the most resident memory that a node's process has used, in MiB.</summary>
    internal long PeakMemoryOf(int node)
    {
        const string Peak = "VmHWM:";
        string line = File.ReadLines($"/proc/{Nodes[node].Id}/status")
            .First(static line => line.StartsWith(Peak, StringComparison.Ordinal));
        return long.Parse(line[Peak.Length..^"kB".Length], CultureInfo.InvariantCulture) >> 10;
    }

    /// <summary>Returns the CPU time of a node's threads that can execute a write.</summary>
    /// <remarks>A poller thread executes a write itself, and also has other work (docs/internals/effects.md).</remarks>
    internal TimeSpan ExecutorTimeOf(int node)
    {
        // Fields 14 and 15 of stat are the user and system time in hundredths of a second (proc_pid_stat(5)).
        const int UserTime = 14 - 3;
        string[] names = ["(SQLite executor) ", "(graft-net) "];
        long ticks = 0;
        foreach (string thread in Directory.EnumerateDirectories($"/proc/{Nodes[node].Id}/task"))
        {
            try
            {
                if (File.ReadAllText(Path.Join(thread, "stat")).Split(names, StringSplitOptions.None) is [_, var rest])
                {
                    ticks += rest.Split(' ')[UserTime..(UserTime + 2)]
                        .Sum(static field => long.Parse(field, CultureInfo.InvariantCulture));
                }
            }
            catch (IOException)
            {
                // The thread has ended.
            }
        }

        return TimeSpan.FromMilliseconds(10 * ticks);
    }

    private async Task<JsonElement> GetAsync(int node, string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(UrlOf(node, path), Nodes.Bound);
        string text = await response.Content.ReadAsStringAsync(Nodes.Bound);
        Assert.True(response.IsSuccessStatusCode, $"{path} returned {(int)response.StatusCode} {text}");
        return JsonSerializer.Deserialize<JsonElement>(text);
    }

    private Uri UrlOf(int node, string path) => new($"http://{Nodes.Addresses[node]}{path}");
}
