using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>The independent random streams of a run.</summary>
/// <remarks>The streams are forked in the order of their declarations. Another order would change every seed.</remarks>
internal sealed class RandomStreams(SeededRandom random)
{
    /// <summary>The choices of callers, and the delays of state machines and disks.</summary>
    internal SeededRandom Acts { get; } = random.Fork();

    /// <summary>The source of each fault's own stream.</summary>
    internal SeededRandom FaultSeeds { get; } = random.Fork();

    /// <summary>
    /// The stream of the latest fault. Each fault has a separate stream, so that omitting one fault doesn't change the
    /// others.
    /// </summary>
    internal SeededRandom Faults { get; set; } = random.Fork();

    /// <summary>The seeds and clocks of new nodes, clients and disks.</summary>
    internal SeededRandom Seeds { get; } = random.Fork();

    /// <summary>The choices of the scenarios that follow the healing phase.</summary>
    internal SeededRandom Losses { get; } = random.Fork();

    /// <summary>
    /// A separate stream, so that faults of on-disk states don't change the random choices of seeds without them.
    /// </summary>
    internal SeededRandom StateFaults { get; } = random.Fork();

    /// <summary>The choices of the operator who starts copies of data directories.</summary>
    internal SeededRandom Copies { get; } = random.Fork();
}
