using System.Globalization;
using Graft.Bench.Cluster;

namespace Graft.Bench.Answers;

/// <summary>Measures the CPU time and memory of idle nodes.</summary>
internal static class IdleAnswer
{
    private static readonly int[] GroupCounts = [1, 1000];

    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        int seconds = arguments.Pace.Count(10);

        // Idle clusters don't compete for the machine, so they are measured at the same time.
        IdleNodes[] clusters = await Task.WhenAll(
            GroupCounts.Select(groups => IdleNodes.MeasureAsync(3, groups, seconds, stop))
        );
        List<string[]> rows = [];
        foreach ((int groups, IdleNodes idle) in GroupCounts.Zip(clusters))
        {
            double others = idle.Share.Skip(1).Average();
            rows.Add([
                Figure.Rate(groups),
                Percent(idle.Share[0]),
                Percent(others),
                Figure.Rate(idle.Megabytes[0]),
                Figure.Rate(idle.Megabytes.Skip(1).Average()),
            ]);
        }

        return new Answer(
            $"Three nodes, all members of the same groups, measured for {seconds} s after the groups have become idle. "
                + "CPU time is a share of one core, and memory is the resident set size.",
            ["groups", "leader CPU", "follower CPU", "leader MiB", "follower MiB"],
            rows,
            []
        );
    }

    private static string Percent(double share) => share.ToString("0.0 %", CultureInfo.InvariantCulture);
}
