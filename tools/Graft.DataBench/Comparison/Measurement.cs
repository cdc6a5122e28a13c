namespace Graft.DataBench.Comparison;

/// <summary>The result of running one workload on one system for one round.</summary>
/// <param name="Latencies">The duration of each run of the workload in milliseconds, including its retries.</param>
/// <param name="Operations">The number of operations in all runs.</param>
/// <param name="Elapsed">The time from the first request to the last response.</param>
/// <param name="ProcessorTime">The CPU time of all nodes, including their idle work.</param>
/// <param name="Retries">The number of transactions that failed.</param>
internal sealed record Measurement(
    double[] Latencies,
    long Operations,
    TimeSpan Elapsed,
    TimeSpan ProcessorTime,
    int Retries
)
{
    internal double PerSecond => Operations / Elapsed.TotalSeconds;
}
