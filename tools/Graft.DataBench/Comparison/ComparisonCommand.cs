using System.Data.Common;
using System.Globalization;
using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>Implements <c>./bench postgres</c>.</summary>
internal static class ComparisonCommand
{
    internal static async Task<int> RunAsync(string[] args)
    {
        if (args.Contains("--help", StringComparer.Ordinal))
        {
            await Console.Out.WriteLineAsync(ComparisonArguments.Usage);
            return BenchCommand.Success;
        }

        if (!ComparisonArguments.TryParse(args, out ComparisonArguments arguments, out string? error))
        {
            await Console.Error.WriteLineAsync($"{error}\n\n{ComparisonArguments.Usage}");
            return BenchCommand.BadArguments;
        }

        return await StoppableRun.RunAsync(async stop =>
        {
            string root = Path.Join(arguments.Directory, $"graft-bench-{Environment.ProcessId}");
            foreach (int delay in arguments.Delays)
            {
                Directory.CreateDirectory(root);
                try
                {
                    await Console.Out.WriteLineAsync(await CompareAsync(arguments, root, delay, stop));
                }
                catch (DbException failure)
                {
                    throw new BenchmarkFailedException($"A statement failed: {failure}");
                }
                finally
                {
                    Directory.Delete(root, recursive: true);
                }
            }

            return "Where a cell has two values, the first is Graft's. The tables of both systems contain exactly the "
                + "acknowledged operations.";
        });
    }

    private static async Task<string> CompareAsync(
        ComparisonArguments arguments,
        string root,
        int delay,
        CancellationToken stop
    )
    {
        await Progress.SayAsync($"starting both clusters for a round trip of {delay} ms");
        using var proxy = new DelayProxy();
        Func<int, int> route = delay == 0 ? static port => port : proxy.Forward;
        await using var graftCluster = new GraftCluster(arguments.Graft);
        await using var postgresCluster = new PostgresCluster(arguments.Postgres);
        await postgresCluster.StartAsync(root, route, stop);
        await graftCluster.StartAsync(root, route, stop);
        await using var graft = new ComparedDatabase(graftCluster);
        await using var postgres = new ComparedDatabase(postgresCluster);
        await graft.FillAsync(arguments.Clients.Max(), stop);
        await postgres.FillAsync(arguments.Clients.Max(), stop);

        // Without the delay, so that the JIT compiler sees enough calls. PostgreSQL only has caches to fill.
        await Progress.SayAsync($"warming up");
        double seconds = arguments.WarmUpSeconds / arguments.Workloads.Count / arguments.Clients.Count;
        foreach (int clients in arguments.Clients)
        {
            foreach (Workload workload in arguments.Workloads)
            {
                await graft.MeasureAsync(workload, clients, seconds, stop);
                await postgres.MeasureAsync(workload.Base ?? workload, clients, seconds / 6, stop);
            }
        }

        proxy.RoundTrip = TimeSpan.FromMilliseconds(delay);
        if (delay > 0)
        {
            await graft.ExpectDelayAsync(delay, stop);
            await postgres.ExpectDelayAsync(delay, stop);
        }

        ComparisonTable table = await MeasureAsync(arguments, graft, postgres, stop);
        await graft.VerifyAsync(stop);
        await postgres.VerifyAsync(stop);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{table}\n{graftCluster.Name} and {postgresCluster.Name}, with a round trip of {delay} ms between the "
                + $"nodes. Medians of {arguments.Rounds} interleaved rounds of {arguments.Seconds} s.\n"
        );
    }

    private static async Task<ComparisonTable> MeasureAsync(
        ComparisonArguments arguments,
        ComparedDatabase graft,
        ComparedDatabase postgres,
        CancellationToken stop
    )
    {
        var results = new Dictionary<(ComparedDatabase Database, Workload Workload, int Clients), List<Measurement>>();
        (Workload Workload, int Clients)[] rows =
        [
            .. arguments.Workloads.SelectMany(_ => arguments.Clients, static (each, clients) => (each, clients)),
        ];
        for (int round = 1; round <= arguments.Rounds; round++)
        {
            await Progress.SayAsync($"round {round} of {arguments.Rounds}");
            foreach ((Workload workload, int clients) in rows)
            {
                await RunOnceAsync(graft, workload, clients, round);
                await RunOnceAsync(postgres, workload.Base ?? workload, clients, round);
            }
        }

        var table = new ComparisonTable();
        foreach ((Workload workload, int clients) in rows)
        {
            List<Measurement> theirs = results[(postgres, workload.Base ?? workload, clients)];
            table.Add(workload, clients, results[(graft, workload, clients)], theirs);
        }

        return table;

        // Several rows can share one workload of PostgreSQL.
        async Task RunOnceAsync(ComparedDatabase database, Workload workload, int clients, int round)
        {
            results.TryAdd((database, workload, clients), []);
            List<Measurement> rounds = results[(database, workload, clients)];
            if (rounds.Count < round)
            {
                rounds.Add(await database.MeasureAsync(workload, clients, arguments.Seconds, stop));
            }
        }
    }
}
