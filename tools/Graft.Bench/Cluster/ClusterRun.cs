using System.Diagnostics;
using Graft.NodeProcess;

namespace Graft.Bench.Cluster;

/// <summary>A cluster's results under one load.</summary>
/// <param name="PerSecond">Successful calls per second.</param>
/// <param name="P50">The median latency in milliseconds.</param>
/// <param name="P99">The 99th percentile in milliseconds.</param>
/// <param name="P999">The 99.9th percentile in milliseconds.</param>
/// <param name="Max">The maximum latency in milliseconds.</param>
/// <param name="Failed">The number of failed calls.</param>
/// <param name="FlushesPerSecond">The fsync rate of the leader's log; zero if not reported.</param>
/// <param name="NodeMicroseconds">The CPU time of all nodes per successful call, including in-process callers.</param>
/// <param name="ClientMicroseconds">The CPU time of this process's clients per successful call.</param>
internal sealed record ClusterRun(
    double PerSecond,
    double P50,
    double P99,
    double P999,
    double Max,
    long Failed,
    double FlushesPerSecond,
    double NodeMicroseconds,
    double ClientMicroseconds
)
{
    /// <summary>Measures a cluster once.</summary>
    /// <exception cref="BenchmarkFailedException">No call succeeded.</exception>
    internal static async Task<ClusterRun> MeasureAsync(
        IMeasuredCluster cluster,
        ClusterLoad load,
        CancellationToken cancellation
    )
    {
        var edges = new List<(long Flushes, TimeSpan Nodes, TimeSpan Own)>();
        LoadResult result = await cluster.LoadAsync(load, ReadAsync, cancellation);
        if (result.Done == 0)
        {
            throw new BenchmarkFailedException("No request succeeded during the measurement.");
        }

        return new ClusterRun(
            result.Done / result.Seconds,
            result.P50,
            result.P99,
            result.P999,
            result.Max,
            result.Failed,
            (edges[1].Flushes - edges[0].Flushes) / result.Seconds,
            (edges[1].Nodes - edges[0].Nodes).TotalMicroseconds / result.Done,
            load.IsInside ? 0 : (edges[1].Own - edges[0].Own).TotalMicroseconds / result.Done
        );

        async Task ReadAsync()
        {
            using var self = Process.GetCurrentProcess();
            edges.Add((await cluster.CountFlushesAsync(), cluster.Processor, self.TotalProcessorTime));
        }
    }

    /// <summary>Returns the median of each value separately, and the total number of failures.</summary>
    internal static ClusterRun MedianOf(IReadOnlyList<ClusterRun> runs)
    {
        return new ClusterRun(
            Of(static run => run.PerSecond),
            Of(static run => run.P50),
            Of(static run => run.P99),
            Of(static run => run.P999),
            Of(static run => run.Max),
            runs.Sum(static run => run.Failed),
            Of(static run => run.FlushesPerSecond),
            Of(static run => run.NodeMicroseconds),
            Of(static run => run.ClientMicroseconds)
        );

        double Of(Func<ClusterRun, double> figure) => Median.Of(runs.Select(figure));
    }
}
