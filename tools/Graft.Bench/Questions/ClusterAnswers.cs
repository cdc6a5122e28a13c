using System.Globalization;
using Graft.Bench.Cluster;
using Graft.Bench.Limits;

namespace Graft.Bench.Answers;

/// <summary>Benchmarks on nodes whose state machine is a set of in-memory registers.</summary>
internal static class ClusterAnswers
{
    private const int Nodes = 3;
    private const int Rounds = 5;

    private static readonly int[] Clients = [1, 64, 1000];

    private static readonly ClusterLoad Load = new() { Seconds = 1 };

    internal static Task<Answer> WritesAsync(CancellationToken stop) =>
        CompareAsync(
            Load,
            ["etcd"],
            Clients,
            static limits => limits.Write,
            "an fsync and two round trips over loopback",
            stop
        );

    internal static Task<Answer> ReadsAsync(CancellationToken stop) =>
        CompareAsync(
            Load with
            {
                Read = "linearizable",
            },
            ["etcd"],
            Clients,
            static limits => 2 * limits.RoundTrip,
            "two round trips over loopback",
            stop
        );

    internal static Task<Answer> EmbeddedAsync(CancellationToken stop) =>
        CompareAsync(
            Load with
            {
                IsInside = true,
            },
            ["canonical", "canonical-together"],
            Clients,
            static limits => limits.Flush + limits.RoundTrip,
            "an fsync and a round trip over loopback",
            stop
        );

    internal static async Task<Answer> SizesAsync(CancellationToken stop)
    {
        int[] sizes = [256, 4096, 65536];
        ClusterLoad[] writes = [.. sizes.Select(static size => Load with { Size = size })];
        ClusterLoad[] reads = [.. writes.Select(static load => load with { Read = "linearizable" })];
        ContestResult result = await ClusterContest.RunAsync(
            new ContestPlan([ClusterSide.Own(Nodes)], [.. writes, .. reads]) { Rounds = 3 },
            stop
        );
        return new Answer(
            "Three nodes, 64 clients, medians of 3 rounds of 1 s. The limit is the rate at which three threads write "
                + "and fsync one file each on the same disk, one value at a time.",
            ["bytes", "writes/s", "MB/s", "p50, p99 ms", "limit MB/s", "reads/s", "MB/s", "p50, p99 ms"],
            [.. writes.Zip(reads, Row)],
            [.. writes.Select(Group)]
        );

        string[] Row(ClusterLoad write, ClusterLoad read)
        {
            (ClusterRun written, ClusterRun answered) = (result.Of(write, 0), result.Of(read, 0));
            return
            [
                Figure.Rate(write.Size),
                Figure.Rate(written.PerSecond),
                Megabytes(written, write),
                Times(written),
                Figure.Short(LimitOf(write)),
                Figure.Rate(answered.PerSecond),
                Megabytes(answered, read),
                Times(answered),
            ];
        }

        BarGroup Group(ClusterLoad load)
        {
            double own = result.Of(load, 0).PerSecond * load.Size / 1e6;
            double limit = LimitOf(load);
            return new BarGroup(
                $"{Figure.Rate(load.Size)} bytes",
                [
                    Bar.Own(own, $"{Figure.Short(own)} MB/s", "written"),
                    Bar.Limit("one fsync per value", limit, $"{Figure.Short(limit)} MB/s"),
                ]
            );
        }

        // Bytes per microsecond equal megabytes per second.
        double LimitOf(ClusterLoad load) => load.Size / result.LimitsOf(load.Size).FlushOfThree;

        static string Megabytes(ClusterRun run, ClusterLoad load) => Figure.Short(run.PerSecond * load.Size / 1e6);
    }

    internal static async Task<Answer> GroupsAsync(CancellationToken stop)
    {
        const int Many = 64;
        ClusterLoad inside = Load with { IsInside = true };
        ClusterLoad[] loads = [inside, inside with { Clients = 1000 }];
        ContestResult result = await ClusterContest.RunAsync(
            new ContestPlan([ClusterSide.Groups(Many), ClusterSide.Groups(1)], loads) { Rounds = Rounds },
            stop
        );
        return new Answer(
            $"Three nodes, embedded writes of 256 bytes on one node, medians of {Rounds} interleaved rounds of 1 s. "
                + "All groups of a node share its log and its fsyncs.",
            ["clients", "64 groups: writes/s", "p50, p99 ms", "one group: writes/s", "p50, p99 ms", "ratio"],
            [.. loads.Select(load => Row(load.Clients, result.Of(load, 0), result.Of(load, 1)))],
            [
                .. loads.Select(load => new BarGroup(
                    Count(load.Clients),
                    [
                        Bar.Own(result.Of(load, 0).PerSecond, PerSecond(result.Of(load, 0)), "64 groups"),
                        Bar.Limit("one group", result.Of(load, 1).PerSecond, PerSecond(result.Of(load, 1))),
                    ]
                )),
            ]
        );

        static string[] Row(int clients, ClusterRun many, ClusterRun one) =>
            [
                Figure.Rate(clients),
                Figure.Rate(many.PerSecond),
                Times(many),
                Figure.Rate(one.PerSecond),
                Times(one),
                Figure.Ratio(many.PerSecond / one.PerSecond),
            ];
    }

    // Rivals that aren't installed are skipped, and the report mentions that.
    private static async Task<Answer> CompareAsync(
        ClusterLoad kind,
        IReadOnlyList<string> rivals,
        IReadOnlyList<int> clients,
        Func<LimitFigures, double> limit,
        string limitText,
        CancellationToken stop
    )
    {
        List<ClusterSide> sides = [ClusterSide.Own(Nodes)];
        string missing = "";
        foreach (string rival in rivals)
        {
            try
            {
                sides.Add(ClusterSide.Rival(rival, Nodes));
            }
            catch (BenchmarkFailedException absent)
            {
                await Console.Error.WriteLineAsync(absent.Message);
                missing = $" {rival} wasn't installed.";
            }
        }

        ClusterLoad[] loads = [.. clients.Select(count => kind with { Clients = count })];
        ContestResult result = await ClusterContest.RunAsync(new ContestPlan(sides, loads) { Rounds = Rounds }, stop);
        double least = limit(result.LimitsOf(kind.Size));
        string figures = FormattableString.Invariant($"{limitText} take {least / 1000:0.00} ms in the same rounds");
        return new Answer(
            $"Three nodes, {kind.Size} bytes, medians of {Rounds} interleaved rounds of {kind.Seconds} s. "
                + $"The limit for one client: {figures}.{missing}",
            ["clients", "system", "per second", "speedup", "p50, p99 ms", "CPU time of all nodes, µs"],
            [.. loads.SelectMany(load => sides.Select((side, at) => Row(load, side, at)))],
            [.. loads.Select(Group)]
        );

        string[] Row(ClusterLoad load, ClusterSide side, int at)
        {
            ClusterRun run = result.Of(load, at);
            string ratio = at == 0 ? "" : Figure.Ratio(result.Of(load, 0).PerSecond / run.PerSecond);
            string clients = at == 0 ? Figure.Rate(load.Clients) : "";
            string processor = Figure.Short(run.NodeMicroseconds);
            return [clients, side.Name, Figure.Rate(run.PerSecond), ratio, Times(run), processor];
        }

        BarGroup Group(ClusterLoad load)
        {
            IEnumerable<Bar> bars = sides.Select(
                (side, at) =>
                    at == 0
                        ? Bar.Own(result.Of(load, at).PerSecond, PerSecond(result.Of(load, at)))
                        : Bar.Rival(side.Name, result.Of(load, at).PerSecond, PerSecond(result.Of(load, at)))
            );
            Bar[] limits = load.Clients == 1 ? [Bar.Limit("limit", 1e6 / least, $"{Figure.Rate(1e6 / least)}/s")] : [];
            return new BarGroup(Count(load.Clients), [.. bars, .. limits]);
        }
    }

    private static string Count(int clients) =>
        clients == 1 ? "1 client" : string.Create(CultureInfo.InvariantCulture, $"{clients:N0} clients");

    private static string PerSecond(ClusterRun run) => $"{Figure.Rate(run.PerSecond)}/s";

    private static string Times(ClusterRun run) => $"{Figure.Milliseconds(run.P50)}, {Figure.Milliseconds(run.P99)}";
}
