using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Distributions that several parts of the simulation use.</summary>
internal static class RandomExtensions
{
    /// <summary>
    /// Returns a random duration that is usually below <c>mean</c>, and occasionally up to five times as long.
    /// </summary>
    internal static TimeSpan Around(this SeededRandom random, TimeSpan mean) =>
        random.Next(TimeSpan.Zero, random.Chance(150) ? mean * 5 : mean);

    internal static SimulatedNode[] Shuffle(this SeededRandom random, IEnumerable<SimulatedNode> nodes) =>
        [
            .. nodes
                .Select(node => (node, random.NextUInt64()))
                .OrderBy(static drawn => drawn.Item2)
                .Select(static drawn => drawn.node),
        ];
}
