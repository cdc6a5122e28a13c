using System.Diagnostics;
using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>Starts one operation of every client at once, like web requests that arrive together.</summary>
internal static class Bursts
{
    /// <summary>Repeats the burst until the time is up.</summary>
    /// <returns>For each operation, the milliseconds from the start of its burst to its end.</returns>
    internal static async Task<List<double>> RunAsync(
        Workload workload,
        SqlClient[] clients,
        double seconds,
        CancellationToken stop
    )
    {
        ThreadPool.GetMinThreads(out int min, out int portsMin);
        ThreadPool.GetMaxThreads(out int max, out int portsMax);
        int limit = workload.PoolThreadsMax ?? max;
        try
        {
            if (!ThreadPool.SetMinThreads(Math.Min(min, limit), portsMin) || !ThreadPool.SetMaxThreads(limit, portsMax))
            {
                throw new BenchmarkFailedException("Can't limit the thread pool. Remove its runtime settings.");
            }

            List<double> latencies = [];
            long start = Stopwatch.GetTimestamp();
            do
            {
                stop.ThrowIfCancellationRequested();
                long began = Stopwatch.GetTimestamp();
                latencies.AddRange(await Task.WhenAll(clients.Select(client => TimeAsync(client, began))));
            } while (Stopwatch.GetElapsedTime(start).TotalSeconds < seconds);
            return latencies;
        }
        finally
        {
            ThreadPool.SetMaxThreads(max, portsMax);
            ThreadPool.SetMinThreads(min, portsMin);
        }

        async Task<double> TimeAsync(SqlClient client, long began)
        {
            await workload.RunAsync(client);
            return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
        }
    }
}
