using System.Text.Json;

namespace Graft.Bench.Http;

/// <summary>The command line of <c>./bench http</c>.</summary>
internal static class HttpCommand
{
    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        if (args.Span is ["--help" or "-h", ..])
        {
            await Console.Out.WriteLineAsync(HttpArguments.Usage);
            return BenchCommand.Success;
        }

        if (!HttpArguments.TryParse(args.Span, out HttpArguments arguments, out string? error))
        {
            await Console.Error.WriteLineAsync($"{error}\n\n{HttpArguments.Usage}");
            return BenchCommand.BadArguments;
        }

        return await StoppableRun.RunAsync(async stop =>
        {
            HttpReport report = await MeasureAsync(arguments, stop);
            return arguments.IsJson ? JsonSerializer.Serialize(report, BenchCommand.Json) : report.ToText();
        });
    }

    /// <summary>
    /// Starts all servers once and measures them in alternating rounds, so that background load affects both clusters
    /// equally.
    /// </summary>
    /// <exception cref="BenchmarkFailedException">A request failed.</exception>
    /// <exception cref="IOException">A server didn't start.</exception>
    internal static async Task<HttpReport> MeasureAsync(HttpArguments arguments, CancellationToken cancellation)
    {
        int[] counts = [.. arguments.Clients.Distinct()];
        List<(string Name, IHttpCluster Cluster, Dictionary<int, List<HttpRun>> Runs)> sides = [];
        string root = Path.Join(arguments.Directory ?? Path.GetTempPath(), $"graft-bench-{Environment.ProcessId}");
        Directory.CreateDirectory(root);
        try
        {
            Add("graft", await OwnHttpCluster.StartAsync(root, otherBuild: null, cancellation));
            if (arguments.Rival is { } program)
            {
                Add("rqlite", await RqliteCluster.StartAsync(program, root, cancellation));
            }
            else if (arguments.OtherBuild is { } build)
            {
                Add("other", await OwnHttpCluster.StartAsync(root, build, cancellation));
            }

            await Task.WhenAll(sides.Select(side => HttpLoad.PrepareAsync(side.Cluster.Leader, cancellation)));
            for (int round = 1; round <= arguments.Rounds; round++)
            {
                foreach (int clients in counts)
                {
                    foreach ((string name, IHttpCluster cluster, Dictionary<int, List<HttpRun>> runs) in sides)
                    {
                        HttpRun run = await HttpLoad.RunAsync(
                            cluster.Leader,
                            clients,
                            arguments.Rows,
                            arguments.Seconds,
                            cancellation
                        );
                        runs[clients].Add(run);
                        await Console.Error.WriteLineAsync(
                            FormattableString.Invariant(
                                $"round {round} of {arguments.Rounds}, {name}, {clients} clients: {run.PerSecond:N0}/s"
                            )
                        );
                    }
                }
            }

            return new HttpReport(
                arguments.Rows,
                arguments.Rounds,
                arguments.Seconds,
                [
                    .. counts.Select(clients => new HttpReport.Row(
                        clients,
                        MedianOf(sides[0].Runs[clients]),
                        sides.Count > 1 ? MedianOf(sides[1].Runs[clients]) : null
                    )),
                ]
            )
            {
                RivalName = sides[^1].Name,
            };
        }
        finally
        {
            foreach ((_, IHttpCluster cluster, _) in sides)
            {
                await cluster.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }

        void Add(string name, IHttpCluster cluster) =>
            sides.Add((name, cluster, counts.ToDictionary(static clients => clients, static _ => new List<HttpRun>())));
    }

    private static HttpRun MedianOf(List<HttpRun> runs) =>
        new(
            Median.Of(runs.Select(static run => run.PerSecond)),
            Median.Of(runs.Select(static run => run.P50)),
            Median.Of(runs.Select(static run => run.P99))
        );
}
