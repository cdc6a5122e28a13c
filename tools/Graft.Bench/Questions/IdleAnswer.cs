using System.Globalization;
using Graft.Bench.Cluster;

namespace Graft.Bench.Answers;

/// <summary>Measures the CPU time and memory of idle nodes.</summary>
internal static class IdleAnswer
{
    private const int Seconds = 10;

    internal static async Task<Answer> MeasureAsync(CancellationToken stop)
    {
        List<string[]> rows = [];
        List<BarGroup> picture = [];
        foreach (int groups in (int[])[1, 1000])
        {
            IdleNodes idle = await IdleNodes.MeasureAsync(3, groups, Seconds, stop);
            double others = idle.Share.Skip(1).Average();
            rows.Add([
                Figure.Rate(groups),
                Percent(idle.Share[0]),
                Percent(others),
                Figure.Rate(idle.Megabytes[0]),
                Figure.Rate(idle.Megabytes.Skip(1).Average()),
            ]);
            picture.Add(
                new BarGroup(
                    groups == 1 ? "1 group" : string.Create(CultureInfo.InvariantCulture, $"{groups:N0} groups"),
                    [
                        Bar.Own(idle.Share[0], Percent(idle.Share[0]), "of a core, leader"),
                        Bar.Own(others, Percent(others), "of a core, others"),
                        Bar.Limit("target", 0.02, Percent(0.02)),
                    ]
                )
            );
        }

        return new Answer(
            $"Three nodes, all members of the same groups, {Seconds} s after an equally long idle period. "
                + "The target is 2 % of a core, and 300 MB with a thousand groups.",
            ["groups", "leader CPU", "follower CPU", "leader MiB", "follower MiB"],
            rows,
            picture
        );
    }

    private static string Percent(double share) => share.ToString("0.0 %", CultureInfo.InvariantCulture);
}
