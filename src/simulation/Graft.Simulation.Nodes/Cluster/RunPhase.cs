namespace Graft.Simulation.Nodes;

/// <summary>Whether faults and calls are currently being generated.</summary>
internal sealed class RunPhase
{
    /// <summary>Whether no random faults are injected, which is the case before and after the first phase.</summary>
    internal bool IsCalm { get; set; } = true;

    /// <summary>Whether callers have stopped starting new calls.</summary>
    internal bool AreCallersDone { get; set; }
}
