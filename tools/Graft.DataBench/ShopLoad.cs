using System.Diagnostics;

namespace Graft.DataBench;

/// <summary>The results of one run.</summary>
/// <param name="PerSecond">Completed operations per second.</param>
/// <param name="P50">The median latency in milliseconds.</param>
/// <param name="P99">The 99th percentile in milliseconds.</param>
internal sealed record ShopFigures(double PerSecond, double P50, double P99);

/// <summary>Closed-loop clients that each repeat the same workload.</summary>
internal static class ShopLoad
{
    /// <summary>Warms up the given number of clients briefly and measures them.</summary>
    internal static async Task<ShopFigures> RunAsync(
        Shop shop,
        ShopWork work,
        int clients,
        double seconds,
        CancellationToken stop
    )
    {
        var lead = TimeSpan.FromSeconds(Math.Clamp(seconds / 5, 0.1, 1));
        long start = Stopwatch.GetTimestamp();
        List<double>[] times = await Task.WhenAll(
            Enumerable.Range(0, clients).Select(client => Task.Run(() => LoopAsync(client), stop))
        );
        double[] all = [.. times.SelectMany(static some => some).Order()];
        return all.Length == 0
            ? new ShopFigures(0, 0, 0)
            : new ShopFigures(all.Length / seconds, all[all.Length / 2], all[all.Length * 99 / 100]);

        async Task<List<double>> LoopAsync(int client)
        {
            var random = new Random(client);
            var taken = new List<double>();
            while (Stopwatch.GetElapsedTime(start) < lead + TimeSpan.FromSeconds(seconds))
            {
                stop.ThrowIfCancellationRequested();
                long began = Stopwatch.GetTimestamp();
                await work.RunAsync(shop, random.Next(Shop.Customers) + 1);
                if (Stopwatch.GetElapsedTime(start) >= lead)
                {
                    taken.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
                }
            }

            return taken;
        }
    }
}
