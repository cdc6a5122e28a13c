using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Settings for running a seed. They control the length of the run and which faults are omitted. The seed determines
/// everything else.
/// </summary>
internal sealed class NodeRunSettings
{
    /// <summary>The length of the first phase, which injects faults, in simulated seconds.</summary>
    public int Seconds { get; init; } = 20;

    /// <summary>
    /// The numbers of the faults to inject, counted from 1 in the order in which they are generated, or null for all.
    /// </summary>
    public IReadOnlySet<int>? Faults { get; init; }

    /// <summary>Whether machines lose their stored data after the cluster has settled.</summary>
    public bool HasLosses { get; init; } = true;

    /// <summary>Receives the trace line by line, or null for no trace.</summary>
    public Action<string>? Trace { get; init; }

    /// <summary>
    /// Whether on-disk states fail and get corrupted. Disabled for regression seeds that were recorded without those
    /// faults.
    /// </summary>
    internal bool HasStateFaults { get; init; } = true;

    /// <summary>
    /// Whether a seed may use leader priorities and state machine versions. Disabled for regression seeds that were
    /// recorded without them.
    /// </summary>
    internal bool HasRollouts { get; init; } = true;

    /// <summary>
    /// Whether the simulation's own state machine switches to effects replication. Requires that there is no
    /// <see cref="Subject"/>.
    /// </summary>
    internal bool ReplicatesEffects { get; init; }

    /// <summary>
    /// Whether the run ends with lasting faults that the health evaluation must report. Requires that there is no
    /// <see cref="Subject"/>.
    /// </summary>
    internal bool EndsInOutage { get; init; }

    /// <summary>The state machine under test, or null to use the simulation's own.</summary>
    internal Subject? Subject { get; init; }

    /// <summary>Lets a test damage a node's disk each time the node is about to start.</summary>
    internal Action<SimulatedDisk>? BeforeStart { get; init; }
}
