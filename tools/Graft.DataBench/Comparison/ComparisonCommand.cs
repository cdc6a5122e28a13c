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
            if (arguments.Client is { } client)
            {
                return await ExternalClient.CompareAsync(client, arguments, root, stop);
            }

            foreach (
                IEnumerable<ComparisonRow> rows in arguments.Rows.GroupBy(static row => (row.Delay, row.ClientDelay))
            )
            {
                Directory.CreateDirectory(root);
                try
                {
                    await Console.Out.WriteLineAsync(
                        await CompareAsync(arguments, root, [.. rows], stop),
                        CancellationToken.None
                    );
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

            return "Where a cell has two values, the first is Graft's. The tables of all systems contain exactly the "
                + "acknowledged operations.";
        });
    }

    private static async Task<string> CompareAsync(
        ComparisonArguments arguments,
        string root,
        ComparisonRow[] rows,
        CancellationToken stop
    )
    {
        (int delay, int clientDelay) = (rows[0].Delay, rows[0].ClientDelay);
        await Progress.SayAsync($"starting the clusters for round trips of {delay} and {clientDelay} ms");
        using DelayProxy nodeProxy = new(),
            clientProxy = new();
        Func<int, int> route = delay == 0 ? static port => port : nodeProxy.Forward;
        Func<int, int> clientRoute = clientDelay == 0 ? static port => port : clientProxy.Forward;
        await using var graft = new ComparedDatabase(new GraftCluster("graft", arguments.Graft, provider: null));
        await using var postgres = new ComparedDatabase(new PostgresCluster(arguments.Postgres));
        await using ComparedDatabase? baseline = arguments.Baseline is { } program
            ? new ComparedDatabase(new GraftCluster("baseline", program, arguments.BaselineClient))
            : null;
        ComparedDatabase[] all = baseline is null ? [graft, postgres] : [graft, postgres, baseline];
        foreach (ComparedDatabase database in all)
        {
            await database.Cluster.StartAsync(root, route, clientRoute, stop);
            await database.FillAsync(rows.Max(static row => row.Clients), stop);
        }

        // Without the delays, so that the JIT compiler sees enough calls. PostgreSQL only has caches to fill.
        await Progress.SayAsync($"warming up");
        (ComparedDatabase Database, ComparisonRow Row)[] runs =
        [
            .. rows.SelectMany(_ => all, (row, each) => (each, each == postgres ? row.ForPostgres : row)).Distinct(),
        ];
        foreach ((ComparedDatabase database, ComparisonRow row) in runs)
        {
            double seconds = arguments.WarmUpSeconds / rows.Length / (database == postgres ? 6 : 1);
            await database.MeasureAsync(row.Workload, row.Clients, seconds, stop);
        }

        (nodeProxy.RoundTripMilliseconds, clientProxy.RoundTripMilliseconds) = (delay, clientDelay);
        ILookup<(ComparedDatabase, ComparisonRow), Measurement> results = await MeasureAsync(arguments, runs, stop);
        foreach (ComparedDatabase database in all)
        {
            await database.ExpectDelaysAsync(delay, clientDelay, stop);
            await database.VerifyAsync(stop);
        }

        var table = new ComparisonTable(baseline?.Cluster.Name);
        foreach (ComparisonRow row in rows)
        {
            table.Add(
                row,
                [.. results[(graft, row)]],
                [.. results[(postgres, row.ForPostgres)]],
                baseline is null ? null : [.. results[(baseline, row)]]
            );
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"{table}\n{graft.Cluster.Name} and {postgres.Cluster.Name}, with a round trip of {delay} ms between the "
                + $"nodes and {clientDelay} ms to the clients. Medians of {arguments.Rounds} alternating rounds of "
                + $"{arguments.Seconds} s.\n"
        );
    }

    // Every other round runs backward, so that no system always follows the background work of the same other one.
    private static async Task<ILookup<(ComparedDatabase, ComparisonRow), Measurement>> MeasureAsync(
        ComparisonArguments arguments,
        (ComparedDatabase, ComparisonRow)[] runs,
        CancellationToken stop
    )
    {
        List<((ComparedDatabase, ComparisonRow) Run, Measurement Result)> results = [];
        for (int round = 1; round <= arguments.Rounds; round++)
        {
            await Progress.SayAsync($"round {round} of {arguments.Rounds}");
            foreach ((ComparedDatabase database, ComparisonRow row) in round % 2 == 0 ? Enumerable.Reverse(runs) : runs)
            {
                Measurement result = await database.MeasureAsync(row.Workload, row.Clients, arguments.Seconds, stop);
                results.Add(((database, row), result));
            }
        }

        return results.ToLookup(static each => each.Run, static each => each.Result);
    }
}
