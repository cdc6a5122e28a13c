namespace Graft.Simulation.Nodes;

/// <summary>One incarnation of a node, from start to exit.</summary>
internal sealed class NodeProcess(WorldLoop loop, SimulatedNode node, long origin)
    : SimulatedProcess(loop, $"{node.Name}.{node.StartCount}", origin, node.Drift)
{
    /// <summary>The machine that the process runs on.</summary>
    internal SimulatedNode Node { get; } = node;
}
