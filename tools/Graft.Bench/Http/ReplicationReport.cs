using System.Globalization;
using System.Text;

namespace Graft.Bench.Http;

/// <summary>The results of <c>./bench replication</c>.</summary>
/// <param name="Rounds">The number of alternating rounds per cluster. Each reported value is a median.</param>
/// <param name="Seconds">The measurement time per round.</param>
/// <param name="Rows">One row per workload and client count.</param>
internal sealed record ReplicationReport(int Rounds, double Seconds, IReadOnlyList<ReplicationReport.Row> Rows)
{
    internal string ToText()
    {
        var text = new StringBuilder();
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"replication over HTTP: 3 nodes, medians of {Rounds} interleaved rounds of {Seconds:0.0} s"
        );
        text.AppendLine();
        text.AppendLine("workload  clients  build       requests/s    ratio   p50 ms   p99 ms  CPU of all nodes, µs");
        foreach (Row row in Rows)
        {
            Append(row, "this", row.Effects, row.Ratio);
            Append(row, "other", row.Baseline, null);
        }

        return text.ToString().TrimEnd();

        void Append(Row row, string mode, Figures figures, double? ratio) =>
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{row.Workload, -8} {row.Clients, 8}  {mode, -10} {figures.PerSecond, 11:N0} {ratio, 8:0.00 ×} "
                    + $"{figures.P50, 8:0.00} {figures.P99, 8:0.00} {figures.CpuMicroseconds, 21:N1}"
            );
    }

    /// <param name="PerSecond">Successful requests per second.</param>
    /// <param name="P50">The median latency in milliseconds.</param>
    /// <param name="P99">The 99th percentile in milliseconds.</param>
    /// <param name="CpuMicroseconds">The CPU time of all nodes per request.</param>
    internal sealed record Figures(double PerSecond, double P50, double P99, double CpuMicroseconds);

    /// <param name="Workload">The workload's name.</param>
    /// <param name="Clients">The number of concurrent clients.</param>
    /// <param name="Effects">The medians under effects replication.</param>
    /// <param name="Baseline">The other cluster's medians.</param>
    internal sealed record Row(string Workload, int Clients, Figures Effects, Figures Baseline)
    {
        /// <summary>The throughput under effects replication divided by the baseline's.</summary>
        public double Ratio => Effects.PerSecond / Baseline.PerSecond;
    }
}
