using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Graft.Bench.Http;

/// <summary><c>./bench changes</c>: the delay of row changes, and their cost for writers.</summary>
internal static class ChangesCommand
{
    private const int Subscribers = 100;
    private const int Probes = 500;

    private const string Usage = """
        usage: ./bench changes [options]

        Measures how long a row change takes to reach a waiting subscriber on each of three nodes. Then compares
        inserts on two clusters in alternating rounds: one with row changes on and 100 subscribers waiting on another
        table, and one with row changes off. Defaults are in parentheses.

          --clients N,…        concurrent clients, 1 to 1024 for each value                 (1,64)
          --seconds S          measurement time per round, 0.1 to 600                       (3)
          --rounds N           rounds on each cluster; the median is reported               (3)
          --warm-up S          warm-up time of each cluster                                 (8)
          --rival graft=PATH   use another build's Graft.Cli.dll for the cluster without row changes
          --dir PATH           where to create the temporary data directory                 (system temp directory)
          --json               print JSON instead of text
          --help               show this help
        """;

    // Long enough for every subscriber to be waiting again.
    private static readonly TimeSpan ProbePause = TimeSpan.FromMilliseconds(10);

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        if (args.Span is ["--help" or "-h", ..])
        {
            await Console.Out.WriteLineAsync(Usage);
            return BenchCommand.Success;
        }

        if (
            !ReplicationArguments.TryParse(
                ["--clients", "1,64", .. args.Span],
                out ReplicationArguments arguments,
                out string? error
            ) || args.Span.Contains("--workloads")
        )
        {
            error = error?.Replace("./bench replication", "./bench changes", StringComparison.Ordinal);
            await Console.Error.WriteLineAsync($"{error ?? "Unknown option '--workloads'."}\n\n{Usage}");
            return BenchCommand.BadArguments;
        }

        return await StoppableRun.RunAsync(async stop =>
        {
            string root = Path.Join(arguments.Directory ?? Path.GetTempPath(), $"graft-bench-{Environment.ProcessId}");
            Directory.CreateDirectory(root);
            try
            {
                Report report = await MeasureAsync(arguments, root, stop);
                return arguments.IsJson ? JsonSerializer.Serialize(report, BenchCommand.Json) : report.ToText();
            }
            finally
            {
                Directory.Delete(root, recursive: true);
            }
        });
    }

    private static async Task<Report> MeasureAsync(ReplicationArguments arguments, string root, CancellationToken stop)
    {
        string[] effects = ["--replication", "effects"];
        await using var on = (OwnHttpCluster)
            await OwnHttpCluster.StartAsync(Path.Join(root, "on"), null, effects, stop);
        await using IHttpCluster off = await OwnHttpCluster.StartAsync(
            Path.Join(root, "off"),
            arguments.OtherBuild,
            effects,
            stop
        );
        using var http = new HttpClient();
        await PostAsync(http, new Uri(on.Leader, "/api/v1/settings"), """{"changes":true}""", stop);
        await PostAsync(
            http,
            new Uri(on.Leader, "/db/execute"),
            """["CREATE TABLE quiet(a)","CREATE TABLE probe(a)"]""",
            stop
        );
        HttpWorkload workload = HttpWorkload.All.Single(static each => each.Name == "inserts");
        foreach (IHttpCluster cluster in (IHttpCluster[])[on, off])
        {
            workload.Prepare(cluster.Leader);
            await InsertAsync(cluster, 16, arguments.WarmUpSeconds);
        }

        Delay[] delays = await MeasureDelaysAsync(http, on, stop);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var waiting = new List<Task>();
        for (int i = 0; i < Subscribers; i++)
        {
            waiting.Add(
                ReadCommitAsync(await SubscribeAsync(http, on.Urls[i % on.Urls.Count], "quiet", stop), ended.Token)
            );
        }

        var inserts = new List<Inserts>();
        foreach (int clients in arguments.Clients.Distinct())
        {
            (List<double> with, List<double> without) = ([], []);
            for (int round = 1; round <= arguments.Rounds; round++)
            {
                with.Add((await InsertAsync(on, clients, arguments.Seconds)).PerSecond);
                without.Add((await InsertAsync(off, clients, arguments.Seconds)).PerSecond);
                await Console.Error.WriteLineAsync(
                    FormattableString.Invariant(
                        $"{clients} clients, round {round}: {with[^1]:N0}/s, {without[^1]:N0}/s"
                    ),
                    CancellationToken.None
                );
            }

            inserts.Add(new Inserts(clients, Median.Of(with), Median.Of(without)));
        }

        bool areAllWaiting = waiting.TrueForAll(static each => !each.IsCompleted);
        await ended.CancelAsync();
        await Task.WhenAll(waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return areAllWaiting
            ? new Report(delays, inserts)
            : throw new BenchmarkFailedException("A subscriber's stream ended during the measurement.");

        Task<HttpRun> InsertAsync(IHttpCluster cluster, int clients, double seconds) =>
            HttpLoad.RunAsync([new Uri(cluster.Leader, workload.Path)], clients, workload.NextBody, seconds, stop);
    }

    // The commit lies between the request and the response, so the two delays bound the delay from the commit.
    private static async Task<Delay[]> MeasureDelaysAsync(
        HttpClient http,
        OwnHttpCluster cluster,
        CancellationToken stop
    )
    {
        StreamReader[] streams = await Task.WhenAll(
            cluster.Urls.Select(node => SubscribeAsync(http, node, "probe", stop))
        );
        var probes = new List<(long Sent, long Acknowledged, long[] Arrivals)>();
        for (int probe = 0; probe < 2 * Probes; probe++)
        {
            Task<long[]> arriving = Task.WhenAll(streams.Select(stream => ReadCommitAsync(stream, stop)));
            await Task.Delay(ProbePause, stop);
            long sent = Stopwatch.GetTimestamp();
            await PostAsync(http, new Uri(cluster.Leader, "/db/execute"), """["INSERT INTO probe VALUES (1)"]""", stop);
            probes.Add((sent, Stopwatch.GetTimestamp(), await arriving));
        }

        Array.ForEach(streams, static stream => stream.Dispose());

        // The first half warms up the subscribers' code.
        probes.RemoveRange(0, Probes);
        return
        [
            .. streams.Select(
                (_, node) =>
                    new Delay(
                        node == 0 ? "leader" : $"follower {node}",
                        Median.Of(
                            probes.Select(each =>
                                Stopwatch.GetElapsedTime(each.Acknowledged, each.Arrivals[node]).TotalMilliseconds
                            )
                        ),
                        Median.Of(
                            probes.Select(each =>
                                Stopwatch.GetElapsedTime(each.Sent, each.Arrivals[node]).TotalMilliseconds
                            )
                        )
                    )
            ),
        ];
    }

    private static async Task<StreamReader> SubscribeAsync(
        HttpClient http,
        Uri node,
        string table,
        CancellationToken stop
    ) => new(await http.GetStreamAsync(new Uri(node, $"/api/v1/changes?table={table}"), stop));

    // Returns the timestamp at which the next commit arrived.
    private static async Task<long> ReadCommitAsync(StreamReader stream, CancellationToken stop)
    {
        while (await stream.ReadLineAsync(stop) is { } line)
        {
            if (line.StartsWith("""{"op":"commit",""", StringComparison.Ordinal))
            {
                return Stopwatch.GetTimestamp();
            }
        }

        throw new BenchmarkFailedException("A subscriber's stream ended.");
    }

    private static async Task PostAsync(HttpClient http, Uri url, string body, CancellationToken stop)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.PostAsync(url, content, stop);
        string text = await response.Content.ReadAsStringAsync(stop);
        if (!response.IsSuccessStatusCode || text.Contains("\"error\"", StringComparison.Ordinal))
        {
            throw new BenchmarkFailedException($"{url} failed: {text}");
        }
    }

    private sealed record Delay(string Node, double AfterResponseMs, double AfterRequestMs);

    private sealed record Inserts(int Clients, double OnPerSecond, double OffPerSecond);

    private sealed record Report(IReadOnlyList<Delay> Delays, IReadOnlyList<Inserts> Inserts)
    {
        internal string ToText() =>
            string.Join(
                '\n',
                [
                    "median delay   after the write's response   after its request",
                    .. Delays.Select(static each =>
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{each.Node, -12}{each.AfterResponseMs, 26:F2} ms{each.AfterRequestMs, 17:F2} ms"
                        )
                    ),
                    "",
                    "clients   inserts/s on   inserts/s off   difference",
                    .. Inserts.Select(static each =>
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{each.Clients, 7}{each.OnPerSecond, 15:N0}{each.OffPerSecond, 16:N0}"
                                + $"{(each.OnPerSecond / each.OffPerSecond) - 1, 13:+0.0%;-0.0%}"
                        )
                    ),
                ]
            );
    }
}
