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

    /// <summary>The size limit for command contracts, which is the most that an entry can hold.</summary>
    internal int ContractBytesMax { get; init; } = 1 << 20;

    /// <summary>
    /// The size in bytes at which a batch of in-memory entries for the state machine is full. The batch's last entry
    /// may exceed this size.
    /// </summary>
    internal int ApplyBytesMax { get; init; } = 1 << 20;

    /// <summary>The minimum log size after the newest snapshot that triggers another snapshot, in bytes.</summary>
    internal long SnapshotLogBytes { get; init; } = 64 << 20;

    /// <summary>The number of entries before a snapshot that are retained for slightly lagging followers.</summary>
    internal ulong TrailingEntries { get; init; } = 10_000;

    /// <summary>
    /// The interval between state comparisons, provided that the state has changed. Zero disables them.
    /// </summary>
    internal TimeSpan CompareInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Whether to keep checksums of the results, for comparison with other nodes.</summary>
    internal bool CompareResults { get; init; }

    /// <summary>How far a leader's wall clock may be ahead of most voters' clocks.</summary>
    internal TimeSpan ClockBound { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long the group must be without a leader before calls are rejected, if none can be elected. With the maximum
    /// value, a call waits until the caller's deadline.
    /// </summary>
    internal TimeSpan OutageTimeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>The members' progress in the node's dependent group, or null if the node has no such group.</summary>
    internal SuccessorRanks? Successors { get; init; }

    /// <summary>Links the elections of the default and dependent groups. Null without a dependent group.</summary>
    internal LinkedElections? Elections { get; init; }

    /// <summary>Set if this node has bootstrapped a cluster that was still forming at the node's start.</summary>
    internal FormationGate? Formation { get; init; }

    /// <summary>Whether this is the default or the dependent group, without which the node can't work.</summary>
    internal bool IsEssential => Group == GroupRegistry.First || Group == Successors?.Dependent;

    internal int SnapshotsKept { get; init; } = 2;

    /// <summary>Returns the size of the log after a snapshot that triggers the next snapshot.</summary>
    /// <remarks>
    /// A multiple of the snapshot's size keeps snapshots a fraction of all disk writes. Under effects replication the
    /// node must stay within six times its state. The state and two snapshots take three shares, and one is for the
    /// trailing log and the writes during a snapshot. The journal's fixed size comes out of the other two.
    /// </remarks>
    internal long LogBytesMax(long snapshotBytes, bool replicatesEffects) =>
        Math.Max(
            SnapshotLogBytes,
            replicatesEffects ? 2 * Math.Max(0, snapshotBytes - SnapshotLogBytes) : 4 * snapshotBytes
        );

    /// <summary>
    /// Returns the size of the log before a snapshot that is retained. A follower that lags by more than the snapshot's
    /// size catches up faster from the snapshot.
    /// </summary>
    internal long TrailingBytesMax(long snapshotBytes, bool replicatesEffects) =>
        replicatesEffects
            ? Math.Max(SnapshotLogBytes / 2, snapshotBytes / 4)
            : Math.Max(SnapshotLogBytes, snapshotBytes);
}
