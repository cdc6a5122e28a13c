using Graft.Consensus;

namespace Graft;

/// <summary>A group's startup settings, other than the options of the Raft core.</summary>
internal sealed record GroupSettings
{
    internal GroupId Group { get; init; }

    /// <inheritdoc cref="IVersionedStateMachine.SupportedVersion"/>
    internal int SupportedVersion { get; init; }

    /// <summary>The timeout for calls that don't specify one.</summary>
    internal TimeSpan DefaultTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The maximum total size of queued commands, in bytes. Further commands are rejected.</summary>
    internal long QueuedBytesMax { get; init; } = 64 << 20;

    /// <summary>The maximum number of reads queued for the state machine.</summary>
    internal int ReadsQueuedMax { get; init; } = 10_000;

    /// <summary>The maximum command size, in bytes.</summary>
    internal int CommandBytesMax { get; init; } = 1 << 20;

    /// <summary>
    /// The size in bytes at which a batch of in-memory entries for the state machine is full. The batch's last entry
    /// may exceed this size.
    /// </summary>
    internal int ApplyBytesMax { get; init; } = 1 << 20;

    /// <summary>The minimum log size after the newest snapshot that triggers another snapshot, in bytes.</summary>
    internal long SnapshotLogBytes { get; init; } = 64 << 20;

    /// <summary>The log after the newest snapshot must also be at least this many times that snapshot's size.</summary>
    internal int SnapshotRatio { get; init; } = 4;

    /// <summary>The number of entries before a snapshot that are retained for slightly lagging followers.</summary>
    internal ulong TrailingEntries { get; init; } = 10_000;

    /// <summary>
    /// The interval between state comparisons, provided that the state has changed. Zero disables them.
    /// </summary>
    internal TimeSpan CompareInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How far a leader's wall clock may be ahead of most voters' clocks.</summary>
    internal TimeSpan ClockBound { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long the group must be without a leader before calls are rejected, if none can be elected. With the maximum
    /// value, a call waits until the caller's deadline.
    /// </summary>
    internal TimeSpan OutageTimeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>The members' progress in the node's dependent group, or null if the node has no such group.</summary>
    internal SuccessorRanks? Successors { get; init; }

    internal int SnapshotsKept { get; init; } = 2;
}
