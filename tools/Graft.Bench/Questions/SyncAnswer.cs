using Graft.Bench.Cluster;
using Graft.Bench.Programs;

namespace Graft.Bench.Answers;

/// <summary>Measures the cost of syncing an ordinary file under <c>graft run --files</c>.</summary>
internal static class SyncAnswer
{
    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        string[] methods = [FileWriter.Fsync, FileWriter.SynchronousOpen];
        (double[] rates, string method) = await ProgramAnswer.RunAsync(
            arguments,
            [
                .. methods.SelectMany(static each =>
                    (ClusterSide[])
                        [
                            ProgramCluster.Appender(each, isReplicated: true),
                            ProgramCluster.Appender(each, isReplicated: false),
                        ]
                ),
            ],
            stop
        );
        return new Answer(
            $"One writer appends to a file, and waits until each write is durable. {method}",
            ["method", "writes/s", "without Graft", "added latency"],
            [.. methods.Select((each, at) => Row(each, rates[2 * at], rates[(2 * at) + 1]))],
            []
        );

        static string[] Row(string name, double replicated, double local) =>
            [
                $"`{name}`",
                Figure.Rate(replicated),
                Figure.Rate(local),
                FormattableString.Invariant($"{(1000 / replicated) - (1000 / local):0.0} ms"),
            ];
    }
}
