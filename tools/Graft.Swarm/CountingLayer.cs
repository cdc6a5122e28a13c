using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>A layer that runs on a <see cref="WorldLoop"/>, and whose totals are counts of named events.</summary>
internal abstract class CountingLayer(string name) : SeedLayer
{
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private long _turns;

    internal override string EventName => "turns";

    internal override long Events => _turns;

    internal override string ReplayCommand(ulong seed) =>
        $"./swarm {PlantedBug.Property}--layer {name} --seeds 1 --from {seed} --trace";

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

    protected long CountOf(string eventName) => _counts.GetValueOrDefault(eventName);

    protected SeedOutcome Conclude(ulong seed, string options, WorldLoop loop, Dictionary<string, long> counts)
    {
        long turns = loop.Turns;
        return new SeedOutcome(seed, options, loop.Digest, loop.Failure, loop.Where, () =>
        {
            _turns += turns;
            foreach ((string eventName, long count) in counts)
            {
                _counts[eventName] = CountOf(eventName) + count;
            }
        });
    }
}
