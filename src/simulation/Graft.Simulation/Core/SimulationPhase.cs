using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>The current phase of a simulation, and the progress within that phase.</summary>
internal sealed class SimulationPhase
{
    internal int Number { get; private set; } = 1;

    /// <summary>
    /// Whether this is the first phase, which injects faults. In later phases, the cluster must recover on its own.
    /// </summary>
    internal bool HasFaults => Number == 1;

    internal long Began { get; private set; }

    /// <summary>A counter that grows while there is progress, and the time at which it last grew.</summary>
    internal (ulong Value, long At) Progress { get; private set; }

    /// <summary>When the nodes that were chosen to be healed first were last seen with a leader.</summary>
    internal long LastLed { get; set; }

    /// <summary>
    /// Whether, from the second phase on, all nodes have the same latencies and differ only in their random choices.
    /// </summary>
    internal bool IsEven { get; set; }

    internal bool IsOver { get; set; }

    /// <summary>The index of the last requested write, which all nodes must eventually have.</summary>
    internal LogIndex Written { get; set; }

    /// <summary>The leader and term at the time the cluster settled.</summary>
    internal (int Slot, Term Term) Settled { get; set; }

    /// <summary>
    /// The number of remaining loss scenarios, or -1 before that number is chosen. The last one is a power failure or
    /// crash, and the others lose log entries.
    /// </summary>
    internal int LossesLeft { get; set; } = -1;

    /// <summary>
    /// Whether the final scenario has started, in which a leader is paused while more data is lost than a cluster can
    /// tolerate.
    /// </summary>
    internal bool HasSlept { get; set; }

    internal void Enter(int number, long time) => (Number, Began, Progress) = (number, time, (0, time));

    /// <summary>Records the progress counter if it has grown.</summary>
    internal void RecordProgress(ulong progress, long time)
    {
        if (progress > Progress.Value)
        {
            Progress = (progress, time);
        }
    }
}
