using Graft.Bench.Cluster;
using Graft.Bench.Programs;

namespace Graft.Bench.Answers;

/// <summary>
/// Measures an application's commit rate under <c>graft run</c>, compared with the standalone application and with
/// plain writes.
/// </summary>
internal static class ProgramAnswer
{
    // Many processes must JIT-compile their code, and a single writer gives them few calls to count.
    private const double WarmSeconds = 25;

    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        if (arguments.Baseline is { } baseline)
        {
            return await CompareAsync(arguments, baseline, stop);
        }

        ClusterSide[] sides =
        [
            ProgramCluster.Side("FULL", isReplicated: true),
            ProgramCluster.Side("FULL", isReplicated: false),
            ProgramCluster.Side("NORMAL", isReplicated: true),
            ProgramCluster.Side("NORMAL", isReplicated: false),
            ProgramCluster.Side("FULL", isReplicated: true, reconnects: true),
            ProgramCluster.Side("FULL", isReplicated: false, reconnects: true),
            ClusterSide.Own(3) with
            {
                Name = "one client's writes",
            },
        ];
        (double[] rates, string method) = await RunAsync(arguments, sides, stop);
        return new Answer(
            $"One writer inserts a row in each transaction. {method} "
                + "The last column compares the commit rate with the write rate of one "
                + "client on three Graft nodes without SQLite, measured in interleaved rounds "
                + $"({Figure.Rate(rates[^1])} per second).",
            ["`synchronous`", "connection", "commits/s", "without Graft", "ratio", "ratio to one client's writes"],
            [Row("FULL", "stays open", 0), Row("NORMAL", "stays open", 2), Row("FULL", "one per commit", 4)],
            [Group("FULL", 0), Group("NORMAL", 2)]
        );

        string[] Row(string synchronous, string connection, int at) =>
            [
                $"`{synchronous}`",
                connection,
                Figure.Rate(rates[at]),
                Figure.Rate(rates[at + 1]),
                Share(rates[at] / rates[at + 1]),
                Share(rates[at] / rates[^1]),
            ];

        BarGroup Group(string synchronous, int at) =>
            new(
                synchronous,
                [
                    Bar.Own(rates[at], $"{Figure.Rate(rates[at])}/s", "graft run"),
                    Bar.Limit("without Graft", rates[at + 1], $"{Figure.Rate(rates[at + 1])}/s"),
                ]
            );
    }

    /// <summary>Measures each side's rate in interleaved rounds, and describes the method.</summary>
    internal static async Task<(double[] Rates, string Method)> RunAsync(
        ReportArguments arguments,
        ClusterSide[] sides,
        CancellationToken stop
    )
    {
        int rounds = arguments.Pace.Rounds(5);
        var load = new ClusterLoad { Clients = 1, Seconds = arguments.Pace.Seconds(0.8) };
        var plan = new ContestPlan(sides, [load]) { Rounds = rounds, Warm = arguments.Pace.WarmSeconds(WarmSeconds) };
        ContestResult result = await ClusterContest.RunAsync(plan, stop);
        double[] rates = [.. sides.Select((_, side) => result.Of(load, side).PerSecond)];
        return (rates, $"Each value has {load.Size} bytes. Medians of {rounds} rounds of {load.Seconds} s.");
    }

    private static async Task<Answer> CompareAsync(ReportArguments arguments, string baseline, CancellationToken stop)
    {
        ClusterSide[] sides =
        [
            ProgramCluster.Committer(ProgramCluster.OwnBuild, reconnects: false),
            ProgramCluster.Committer(baseline, reconnects: false),
            ProgramCluster.Committer(ProgramCluster.OwnBuild, reconnects: true),
            ProgramCluster.Committer(baseline, reconnects: true),
        ];
        (double[] rates, string method) = await RunAsync(arguments, sides, stop);
        return new Answer(
            $"One writer inserts a row in each transaction, in a `--files` directory. {method}",
            ["connection", "commits/s", "baseline", "ratio"],
            [Row("stays open", 0), Row("one per commit", 2)],
            []
        );

        string[] Row(string connection, int at) =>
            [connection, Figure.Rate(rates[at]), Figure.Rate(rates[at + 1]), Share(rates[at] / rates[at + 1])];
    }

    private static string Share(double ratio) => FormattableString.Invariant($"{ratio:0.00} ×");
}
