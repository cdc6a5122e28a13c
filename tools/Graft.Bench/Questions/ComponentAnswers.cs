using Graft.Bench.Log;

namespace Graft.Bench.Answers;

/// <summary>Measures the consensus core and the write-ahead log on their own.</summary>
internal static class ComponentAnswers
{
    internal static Answer Core(ReportPace pace)
    {
        var arguments = new CoreArguments
        {
            Nodes = [3],
            Seconds = pace.Seconds(1),
            Parts = BenchmarkParts.Proposals,
        };
        CoreReport report = CoreBenchmarks.Run(arguments, rival: null);
        return new Answer(
            $"Three nodes, entries of 256 bytes, medians of {report.Rounds} rounds. The time and the "
                + "allocations are the totals for all three nodes.",
            ["mode", "batch size", "commits/s", "ns per entry", "bytes allocated per entry"],
            [.. report.Proposals.Select(Row)],
            []
        );

        static string[] Row(CoreReport.ProposalRow row) =>
            [
                row.Mode,
                Figure.Rate(row.Batch),
                Figure.Rate(row.PerSecond),
                Figure.Rate(row.Nanoseconds),
                Figure.Rate(row.Bytes),
            ];
    }

    internal static Answer Log(ReportPace pace)
    {
        var arguments = new LogArguments
        {
            Sizes = [256, 4096],
            Seconds = pace.Seconds(0.75),
            Only = "latency",
        };
        return new Answer(
            "One appender, median latency over interleaved rounds. The ratio is the log's latency divided by the raw "
                + "latency.",
            ["payload bytes", "entries", "raw µs", "log µs", "ratio", "cross-thread µs"],
            [.. LogBenchmarks.Run(arguments).Latency.Select(Row)],
            []
        );

        static string[] Row(LogReport.LatencyRow row) =>
            [
                Figure.Rate(row.Payload),
                Figure.Rate(row.Entries),
                Figure.Rate(row.Raw),
                Figure.Rate(row.Own),
                Figure.Ratio(row.Ratio),
                Figure.Rate(row.Caller),
            ];
    }
}
