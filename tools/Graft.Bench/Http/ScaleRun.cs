using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;

namespace Graft.Bench.Http;

/// <summary>Takes one cluster through the phases of <see cref="ScaleCommand"/>.</summary>
internal sealed class ScaleRun(OwnHttpCluster cluster, HttpClient http, int databases, CancellationToken stop)
{
    private const int Clients = 16;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PhaseTimeout = TimeSpan.FromMinutes(10);

    // A phase includes the heartbeats until its groups have quiesced.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(3);

    private readonly List<Phase> _phases = [];
    private readonly Stopwatch _clock = new();
    private int _rows;
    private int _retries;

    internal static async Task<Result> MeasureAsync(int databases, TimeSpan idle, CancellationToken stop)
    {
        string root = Directory.CreateTempSubdirectory("graft-scale-").FullName;
        try
        {
            await using var cluster = (OwnHttpCluster)
                await OwnHttpCluster.StartAsync(root, otherBuild: null, ["--memory", "2GiB"], stop);
            using var http = new HttpClient();
            return await new ScaleRun(cluster, http, databases, stop).RunAsync(idle);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private async Task<Result> RunAsync(TimeSpan idle)
    {
        int[] nodes = [0, 1, 2];
        await MeasureAsync("creation", writer: 0, () => ForEachDatabaseAsync(CreateAsync));

        // The first node has created the databases, and so leads them.
        await MeasureAsync("failover", writer: 1, () =>
        {
            cluster.Servers[0].Kill();
            return Task.CompletedTask;
        });
        await MeasureAsync("return of the node", writer: 0, () => RestartAsync(node: 0, losesDisk: false));
        await MeasureAsync("disk replacement", writer: 2, () => RestartAsync(node: 2, losesDisk: true));
        await MeasureAsync("start", writer: 0, async () =>
        {
            Array.ForEach(nodes, node => cluster.Servers[node].Kill());
            foreach (int node in nodes)
            {
                await cluster.RelaunchAsync(node, losesDisk: false);
            }

            await Task.WhenAll(nodes.Select(UntilReadyAsync));
        });
        foreach (int node in nodes)
        {
            await ForEachDatabaseAsync(database => VerifyAsync(node, database));
        }

        return new Result(databases, _phases, await MeasureIdleAsync(idle));
    }

    private async Task MeasureAsync(string name, int writer, Func<Task> disturb)
    {
        TimeSpan before = cluster.ProcessorTime;
        _clock.Restart();
        _retries = 0;
        await disturb();

        // The key makes a retry harmless.
        string insert = $"""["INSERT OR IGNORE INTO t VALUES ({++_rows})"]""";
        await ForEachDatabaseAsync(database => PostAsync(writer, $"/db/execute?database=d{database}", insert));
        double seconds = _clock.Elapsed.TotalSeconds;
        await Task.Delay(SettleTime, stop);
        TimeSpan used = cluster.ProcessorTime - before;
        _phases.Add(new Phase(name, used));
        await ReportAsync($"{name}: {seconds:0.0} s, {used.TotalSeconds:0.0} s of CPU time, {_retries} retries");
    }

    private async Task<long> MeasureIdleAsync(TimeSpan idle)
    {
        await Task.Delay(idle / 2, stop);
        TimeSpan before = cluster.ProcessorTime;
        await Task.Delay(idle / 2, stop);
        double load = (cluster.ProcessorTime - before) / (idle / 2) / cluster.Servers.Count;
        (long bytes, int threads, int files) = cluster.Servers.Max(static server => server.Resources);
        await ReportAsync($"largest idle node: {bytes >> 20} MiB, {threads} threads, {files} files");
        await ReportAsync($"average idle node: {load:P1} of a core");
        string report = await SendAsync(node: 0, "/api/v1/cluster", json: null, alsoAccepted: null);
        foreach (JsonNode? alarm in JsonNode.Parse(report)!["alarms"]!.AsArray())
        {
            await ReportAsync($"{alarm!["level"]} {alarm["id"]}: {alarm["what"]}");
        }

        return bytes;
    }

    private async Task CreateAsync(int database)
    {
        await PostAsync(0, "/api/v1/databases", $$"""{"name":"d{{database}}"}""", HttpStatusCode.Conflict);
        await PostAsync(0, $"/db/execute?database=d{database}", """["CREATE TABLE IF NOT EXISTS t(id PRIMARY KEY)"]""");
    }

    private async Task RestartAsync(int node, bool losesDisk)
    {
        await cluster.RelaunchAsync(node, losesDisk);
        await UntilReadyAsync(node);
    }

    // A linearizable read is served from the node's own copy.
    private async Task VerifyAsync(int node, int database)
    {
        string path = $"/db/query?database=d{database}&level=linearizable";
        string response = await PostAsync(node, path, """["SELECT count(*) FROM t"]""");
        if ((int)JsonNode.Parse(response)!["results"]![0]!["values"]![0]![0]! is var rows && rows != _rows)
        {
            throw new BenchmarkFailedException($"Node {node} has {rows} of the {_rows} rows of database d{database}.");
        }
    }

    private Task ForEachDatabaseAsync(Func<int, Task> work) =>
        Parallel.ForAsync(
            0,
            databases,
            new ParallelOptions { MaxDegreeOfParallelism = Clients, CancellationToken = stop },
            async (database, _) => await work(database)
        );

    private Task<string> UntilReadyAsync(int node) => SendAsync(node, "/readyz", json: null, alsoAccepted: null);

    private Task<string> PostAsync(int node, string path, string json, HttpStatusCode? alsoAccepted = null) =>
        SendAsync(node, path, json, alsoAccepted);

    // Retries while the node is starting or the database is unavailable, as a client would.
    private async Task<string> SendAsync(int node, string path, string? json, HttpStatusCode? alsoAccepted)
    {
        var url = new Uri(cluster.Urls[node], path);
        while (true)
        {
            string text;
            bool isTransient = true;
            try
            {
                using var request = new HttpRequestMessage(json is null ? HttpMethod.Get : HttpMethod.Post, url);
                request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
                using HttpResponseMessage response = await http.SendAsync(request, stop);
                text = await response.Content.ReadAsStringAsync(stop);
                if (
                    response.StatusCode == alsoAccepted
                    || (response.IsSuccessStatusCode && !text.Contains("\"error\"", StringComparison.Ordinal))
                )
                {
                    return text;
                }

                isTransient = response.StatusCode >= HttpStatusCode.TooManyRequests;
            }
            catch (HttpRequestException failure)
            {
                cluster.Servers[node].ExpectRunning();
                text = failure.Message;
            }

            if (!isTransient || _clock.Elapsed > PhaseTimeout)
            {
                throw new BenchmarkFailedException($"The request for {url} failed: {text}");
            }

            Interlocked.Add(ref _retries, json is null ? 0 : 1);
            await Task.Delay(RetryPause, stop);
        }
    }

    private Task ReportAsync(FormattableString line) =>
        Console.Error.WriteLineAsync(
            $"{databases} databases, {line.ToString(CultureInfo.InvariantCulture)}",
            CancellationToken.None
        );

    /// <param name="Name">What happened to the cluster.</param>
    /// <param name="ProcessorTime">The CPU time of all nodes.</param>
    internal sealed record Phase(string Name, TimeSpan ProcessorTime);

    /// <param name="Databases">The number of named databases.</param>
    /// <param name="Phases">The phases, in order.</param>
    /// <param name="IdleBytes">The resident memory of the largest idle node.</param>
    internal sealed record Result(int Databases, IReadOnlyList<Phase> Phases, long IdleBytes);
}
