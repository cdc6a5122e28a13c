using System.Text.Json;
using static Graft.Bench.Http.ReplicationReport;

namespace Graft.Bench.Http;

/// <summary>The command line of <c>./bench replication</c>.</summary>
internal static class ReplicationCommand
{
    private const int WarmingClients = 16;

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        if (args.Span is ["--help" or "-h", ..])
        {
            await Console.Out.WriteLineAsync(ReplicationArguments.Usage);
            return BenchCommand.Success;
        }

        if (!ReplicationArguments.TryParse(args.Span, out ReplicationArguments arguments, out string? error))
        {
            await Console.Error.WriteLineAsync($"{error}\n\n{ReplicationArguments.Usage}");
            return BenchCommand.BadArguments;
        }

        if (arguments.OtherBuild is null)
        {
            await Console.Error.WriteLineAsync($"--rival is required.\n\n{ReplicationArguments.Usage}");
            return BenchCommand.BadArguments;
        }

        return await StoppableRun.RunAsync(async stop =>
        {
            string root = Path.Join(arguments.Directory ?? Path.GetTempPath(), $"graft-bench-{Environment.ProcessId}");
            Directory.CreateDirectory(root);
            try
            {
                ReplicationReport report = await MeasureAsync(arguments, root, stop);
                return arguments.IsJson ? JsonSerializer.Serialize(report, BenchCommand.Json) : report.ToText();
            }
            finally
            {
                Directory.Delete(root, recursive: true);
            }
        });
    }

    private static async Task<ReplicationReport> MeasureAsync(
        ReplicationArguments arguments,
        string root,
        CancellationToken stop
    )
    {
        await using IHttpCluster effects = await OwnHttpCluster.StartAsync(
            Path.Join(root, "effects"),
            otherBuild: null,
            [],
            stop
        );
        await using IHttpCluster baseline = await OwnHttpCluster.StartAsync(
            Path.Join(root, "baseline"),
            arguments.OtherBuild,
            [],
            stop
        );
        var rows = new List<Row>();
        foreach (HttpWorkload workload in arguments.Workloads)
        {
            await Task.WhenAll(WarmUpAsync(effects, workload), WarmUpAsync(baseline, workload));
            foreach (int clients in arguments.Clients.Distinct())
            {
                (List<Figures> ours, List<Figures> theirs) = ([], []);
                for (int round = 1; round <= arguments.Rounds; round++)
                {
                    ours.Add(await RunRoundAsync(effects, workload, clients, arguments.Seconds, stop));
                    theirs.Add(await RunRoundAsync(baseline, workload, clients, arguments.Seconds, stop));
                    await Console.Error.WriteLineAsync(
                        FormattableString.Invariant($"{workload.Name}, {clients} clients, round {round}: ")
                            + FormattableString.Invariant($"{ours[^1].PerSecond:N0}/s, {theirs[^1].PerSecond:N0}/s"),
                        CancellationToken.None
                    );
                }

                rows.Add(new Row(workload.Name, clients, MedianOf(ours), MedianOf(theirs)));
            }
        }

        return new ReplicationReport(arguments.Rounds, arguments.Seconds, rows);

        Task WarmUpAsync(IHttpCluster cluster, HttpWorkload workload)
        {
            workload.Prepare(cluster.Leader);
            return RunRoundAsync(cluster, workload, WarmingClients, arguments.WarmUpSeconds, stop);
        }
    }

    private static async Task<Figures> RunRoundAsync(
        IHttpCluster cluster,
        HttpWorkload workload,
        int clients,
        double seconds,
        CancellationToken stop
    )
    {
        long requests = 0;
        TimeSpan before = cluster.ProcessorTime;
        HttpRun run = await HttpLoad.RunAsync(
            [new Uri(cluster.Leader, workload.Path)],
            clients,
            NextBody,
            seconds,
            stop
        );
        return new Figures(
            run.PerSecond,
            run.P50,
            run.P99,
            (cluster.ProcessorTime - before).TotalMicroseconds / requests
        );

        string NextBody()
        {
            requests++;
            return workload.NextBody();
        }
    }

    private static Figures MedianOf(List<Figures> rounds) =>
        new(
            Median.Of(rounds.Select(static round => round.PerSecond)),
            Median.Of(rounds.Select(static round => round.P50)),
            Median.Of(rounds.Select(static round => round.P99)),
            Median.Of(rounds.Select(static round => round.CpuMicroseconds))
        );
}
