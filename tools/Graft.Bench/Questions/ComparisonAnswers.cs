using Graft.Bench.Cluster;
using Graft.Bench.Limits;

namespace Graft.Bench.Answers;

/// <summary>Compares Graft with other systems under 1, 64 and 1,000 clients.</summary>
internal static class ComparisonAnswers
{
    private const int Nodes = 3;
    private const int Size = 256;

    private static readonly int[] Clients = [1, 64, 1000];

    private static readonly string[] Servers = ["graft", "etcd"];

    internal static Task<Answer> WritesAsync(ReportArguments arguments, CancellationToken stop)
    {
        ReportPace pace = arguments.Pace;
        return CompareAsync(
            Servers,
            Server,
            Plan(new ClusterLoad { Seconds = pace.Seconds(0.8) }, pace.Rounds(3), pace.WarmSeconds(10)),
            ("an fsync and two round trips over loopback", static limits => limits.Write),
            stop
        );
    }

    internal static Task<Answer> ReadsAsync(ReportArguments arguments, CancellationToken stop)
    {
        ReportPace pace = arguments.Pace;
        var load = new ClusterLoad { Read = "linearizable", Seconds = pace.Seconds(0.8) };
        return CompareAsync(
            Servers,
            Server,
            Plan(load, pace.Rounds(3), pace.WarmSeconds(10)),
            ("two round trips over loopback", static limits => 2 * limits.RoundTrip),
            stop
        );
    }

    internal static Task<Answer> EmbeddedAsync(ReportArguments arguments, CancellationToken stop)
    {
        ReportPace pace = arguments.Pace;
        var load = new ClusterLoad { IsInside = true, Seconds = pace.Seconds(0.8) };
        return CompareAsync(
            arguments.Systems ?? EmbeddedSystems.Default,
            static system => EmbeddedSystems.Side(system, Nodes),
            Plan(load, pace.Rounds(3), pace.WarmSeconds(4)) with
            {
                WarmsUpSeparately = true,
            },
            ("an fsync and a round trip over loopback", static limits => limits.Flush + limits.RoundTrip),
            stop
        );
    }

    private static ClusterSide Server(string system) =>
        system == "graft" ? ClusterSide.Own(Nodes) : ClusterSide.Rival(system, Nodes);

    private static ContestPlan Plan(ClusterLoad load, int rounds, double warm) =>
        new([], [.. Clients.Select(count => load with { Clients = count, Size = Size })])
        {
            Rounds = rounds,
            Warm = warm,
            RivalsMayFail = true,
        };

    // The first system is the baseline. Any other system that isn't installed is skipped, and the report says so.
    private static async Task<Answer> CompareAsync(
        IReadOnlyList<string> systems,
        Func<string, ClusterSide> find,
        ContestPlan plan,
        (string Text, Func<LimitFigures, double> Microseconds) limit,
        CancellationToken stop
    )
    {
        List<ClusterSide> sides = [find(systems[0])];
        List<string> notes = [];
        foreach (string system in systems.Skip(1))
        {
            try
            {
                sides.Add(find(system));
            }
            catch (BenchmarkFailedException absent)
            {
                await Console.Error.WriteLineAsync(absent.Message, CancellationToken.None);
                notes.Add($"`{system}` wasn't installed.");
            }
        }

        plan = plan with { Sides = sides };
        ContestResult result = await ClusterContest.RunAsync(plan, stop);
        double least = limit.Microseconds(result.LimitsOf(Size));
        string method =
            $"Three nodes, values of {Size} bytes, medians of {plan.Rounds} interleaved rounds of "
            + $"{plan.Loads[0].Seconds} s. In the same run, {limit.Text} took {Figure.Milliseconds(least / 1000)} ms, "
            + "which is the lower bound on one client's latency.";
        return new Answer(
            string.Join(' ', [method, .. notes, .. Failures(plan, result)]),
            ["clients", "system", "per second", "speedup", "p50, p99 ms", "node CPU µs", "machine CPU µs"],
            [.. plan.Loads.SelectMany(load => Runs(load).Select(each => Row(load, each.At, each.Run)))],
            [.. plan.Loads.Select(Group)]
        )
        {
            IsComplete = Enumerable.Range(0, sides.Count).All(at => result.FailureOf(at) is null),
        };

        IEnumerable<(int At, ClusterRun Run)> Runs(ClusterLoad load) =>
            from at in Enumerable.Range(0, sides.Count)
            where result.Find(load, at) is not null
            select (at, result.Of(load, at));

        string[] Row(ClusterLoad load, int at, ClusterRun run) =>
            [
                at == 0 ? Figure.Rate(load.Clients) : "",
                sides[at].Name,
                Figure.Rate(run.PerSecond),
                at == 0 ? "" : Figure.Ratio(result.Of(load, 0).PerSecond / run.PerSecond),
                Figure.Latencies(run.P50, run.P99),
                Figure.Short(run.NodeMicroseconds),
                Figure.Optional(run.MachineMicroseconds),
            ];

        BarGroup Group(ClusterLoad load)
        {
            IEnumerable<Bar> bars = Runs(load).Select(each => BarOf(sides[each.At].Name, each.Run.PerSecond));
            Bar[] limits = load.Clients == 1 ? [Bar.Limit("limit", 1e6 / least, Figure.PerSecond(1e6 / least))] : [];
            return new BarGroup(Figure.Clients(load.Clients), [.. bars, .. limits]);
        }
    }

    private static Bar BarOf(string name, double perSecond) =>
        name.StartsWith("Graft", StringComparison.Ordinal)
            ? Bar.Own(perSecond, Figure.PerSecond(perSecond), name)
            : Bar.Rival(name, perSecond, Figure.PerSecond(perSecond));

    private static IEnumerable<string> Failures(ContestPlan plan, ContestResult result)
    {
        foreach ((int at, ClusterSide side) in plan.Sides.Index())
        {
            long failed = plan.Loads.Sum(load => result.Find(load, at)?.Failed ?? 0);
            if (failed > 0)
            {
                yield return $"{side.Name}: {Figure.Rate(failed)} requests failed.";
            }

            if (result.FailureOf(at) is { } failure)
            {
                yield return $"{side.Name} didn't finish all rounds: {failure}";
            }
        }
    }
}
