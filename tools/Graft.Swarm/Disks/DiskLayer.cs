using System.Globalization;

namespace Graft.Swarm;

/// <summary>Complete SQL nodes on disks of a fixed capacity.</summary>
internal sealed class DiskLayer : SeedLayer
{
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private long _turns;

    internal override string EventName => "turns";

    internal override string TraceName => "events (seconds, used disk space of each node, event)";

    internal override long Events => _turns;

    internal override string Simulated =>
        string.Create(CultureInfo.InvariantCulture, $"{_counts.GetValueOrDefault("committed")} commits");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        var plan = DiskPlan.Draw(seed);
        using var cluster = new DiskCluster(plan, seed, trace);
        cluster.Run(new DiskWorkload(cluster, plan).RunAsync);
        (long turns, Dictionary<string, long> counts) = (cluster.Loop.Turns, cluster.Counts);
        return new SeedOutcome(seed, $"{plan}", cluster.Loop.Digest, cluster.Loop.Failure, cluster.Loop.Where, () =>
        {
            _turns += turns;
            foreach ((string name, long count) in counts)
            {
                _counts[name] = _counts.GetValueOrDefault(name) + count;
            }
        });
    }

    internal override string ReplayCommand(ulong seed) =>
        $"./swarm {PlantedBug.Property}--layer disk --seeds 1 --from {seed} --trace";

    internal override void PrintSums(long seeds, double seconds) =>
        Console.WriteLine(string.Join(", ", _counts.Select(static each => $"{each.Value} {each.Key}")));

    internal override Dictionary<string, object> Summarize(ulong from, long seeds, double seconds, object failures) =>
        new(StringComparer.Ordinal)
        {
            ["from"] = from,
            ["seeds"] = seeds,
            ["events"] = _turns,
            ["counts"] = _counts,
            ["seconds"] = seconds,
            ["failures"] = failures,
        };
}
