namespace Graft.Simulation.Nodes;

/// <summary>What a <see cref="TestedExecutingMachine"/> reports to the simulation.</summary>
internal enum ExecutionEvent
{
    /// <summary>The leader has executed a command whose effects have parts.</summary>
    PartsProduced,
    EffectsApplied,
    PartsApplied,
    PartsDiscarded,
    SnapshotWhileStaging,
    HolderOverlapped,
    ReferenceExpanded,
    HolderCommitted,
    RemoteHolderCommitted,

    /// <summary>A pinned version was unchanged after later commits.</summary>
    OldVersionRead,

    /// <summary>The state machine has reported a problem, which only a disk fault justifies.</summary>
    Alarm,

    /// <summary>The state was discarded, and must be rebuilt from a snapshot and the log.</summary>
    StateGivenUp,
}
