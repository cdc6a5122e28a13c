namespace Graft.Simulation.Nodes;

/// <summary>A rare event of effects replication that a simulation counts, like a <see cref="NodeMark"/>.</summary>
internal enum EffectsMark
{
    /// <summary>A node applied the effects of a command that the leader had executed.</summary>
    EffectsApplied,

    /// <summary>A node applied effects that had been staged in parts.</summary>
    PartsApplied,

    /// <summary>A node discarded staged parts.</summary>
    PartsDiscarded,

    /// <summary>A node took a snapshot while parts were staged.</summary>
    SnapshotWhileStaging,

    /// <summary>A cluster resumed after skipping effects that no node could apply.</summary>
    EffectsSkipped,

    /// <summary>A node read a pinned version of its pages after later commits.</summary>
    OldVersionRead,
}
