using System.Text.Json;
using Graft.Bench;

namespace Graft.DataBench;

/// <summary>The command line of <c>./bench dotnet</c>.</summary>
internal static class DataCommand
{
    // Microsoft.Data.Sqlite blocks the calling thread, so each client needs its own.
    private const int ThreadsMin = 64;

    internal static async Task<int> RunAsync(string[] args)
    {
        if (args is ["--help" or "-h", ..])
        {
            await Console.Out.WriteLineAsync(DataArguments.Usage);
            return BenchCommand.Success;
        }

        if (!DataArguments.TryParse(args, out DataArguments arguments, out string? error))
        {
            await Console.Error.WriteLineAsync($"{error}\n\n{DataArguments.Usage}");
            return BenchCommand.BadArguments;
        }

        ThreadPool.SetMinThreads(ThreadsMin, ThreadsMin);
        return await StoppableRun.RunAsync(async stop =>
        {
            DataReport report = await MeasureAsync(arguments, stop);
            return arguments.IsJson ? JsonSerializer.Serialize(report, BenchCommand.Json) : report.ToText();
        });
    }

    private static async Task<DataReport> MeasureAsync(DataArguments arguments, CancellationToken stop)
    {
        string root = Path.Join(arguments.Directory ?? Path.GetTempPath(), $"graft-bench-{Environment.ProcessId}");
        Directory.CreateDirectory(root);
        var shops = new List<Shop>();
        try
        {
            shops.Add(await Shop.OfGraftAsync(root, stop));
            shops.Add(Shop.OfSqlite(root));
            if (arguments.Postgres is { } programs)
            {
                shops.Add(await Shop.OfPostgresAsync(programs, root, stop));
            }

            foreach (Shop shop in shops)
            {
                await shop.FillAsync(stop);
                await WarmAsync(shop, arguments, stop);
            }

            return await RunAsync(shops, arguments, stop);
        }
        finally
        {
            foreach (Shop shop in shops)
            {
                await shop.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }

    // Alternate between the databases, so that background load affects all of them.
    private static async Task<DataReport> RunAsync(List<Shop> shops, DataArguments arguments, CancellationToken stop)
    {
        var runs = new Dictionary<(ShopWork Work, int Clients, Shop Shop), List<ShopFigures>>();
        for (int round = 0; round < arguments.Rounds; round++)
        {
            foreach (ShopWork work in ShopWork.All)
            {
                foreach (int clients in arguments.Clients)
                {
                    foreach (Shop shop in shops)
                    {
                        if (!runs.TryGetValue((work, clients, shop), out List<ShopFigures>? figures))
                        {
                            runs.Add((work, clients, shop), figures = []);
                        }

                        figures.Add(await ShopLoad.RunAsync(shop, work, clients, arguments.Seconds, stop));
                    }
                }
            }
        }

        return new DataReport(
            arguments.Rounds,
            arguments.Seconds,
            [
                .. runs.Select(static run => new DataReport.Row(
                    run.Key.Work.Name,
                    run.Key.Clients,
                    run.Key.Shop.Name,
                    run.Value.OrderBy(static figures => figures.PerSecond).ElementAt(run.Value.Count / 2)
                )),
            ]
        );
    }

    // In their first seconds, the client and the servers are still JIT-compiling.
    private static async Task WarmAsync(Shop shop, DataArguments arguments, CancellationToken stop)
    {
        foreach (ShopWork work in ShopWork.All)
        {
            await ShopLoad.RunAsync(shop, work, arguments.Clients[^1], Math.Min(arguments.Seconds, 2), stop);
        }
    }
}
