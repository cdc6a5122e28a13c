using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A simulated machine: a disk that outlives its processes, a clock, and at most one process.</summary>
internal sealed class SimNode(int slot, CoreDisk disk, bool isWitness)
{
    internal int Slot { get; } = slot;

    internal NodeId Id { get; } = new((ulong)slot);

    internal CoreDisk Disk { get; } = disk;

    internal SimDiskTimes DiskTimes { get; } = new();

    internal bool IsWitness { get; } = isWitness;

    /// <summary>The running process, or null while the machine is down.</summary>
    internal CoreNode? Host { get; set; }

    internal StepInvariants? Invariants { get; set; }

    internal DriftingClock Clock { get; set; }

    internal SimTimer Timer { get; } = new();

    /// <summary>Incremented at each start and crash. Events scheduled for another incarnation are dropped.</summary>
    internal int Life { get; set; } = 1;

    /// <summary>Whether the disk, including the node's identity, is permanently lost.</summary>
    internal bool IsWiped { get; set; }

    /// <summary>Whether the node was removed and shut down.</summary>
    internal bool IsRetired { get; set; }

    internal bool IsStopped { get; set; }

    /// <summary>Whether the process is suspended until a <see cref="EventKind.Resume"/>.</summary>
    internal bool IsPaused { get; set; }

    /// <summary>The events that arrived during a pause.</summary>
    internal List<SimEvent> Backlog { get; } = [];

    /// <summary>
    /// The index of the configuration that added this node as a non-voter. The node must not become a voter before it
    /// has that entry.
    /// </summary>
    internal LogIndex AddedAt { get; set; }

    /// <summary>Reads in progress, by id.</summary>
    internal Dictionary<ulong, OpenRead> Reads { get; } = [];

    /// <summary>The entries proposed by this incarnation and not yet applied, oldest first.</summary>
    internal Queue<EntryId> Proposals { get; } = new();

    internal SimTransfer Transfer { get; } = new();

    internal SimFetch Fetch { get; } = new();

    internal SimQuiescence Rest { get; } = new();

    internal SimHealth Health { get; } = new();

    internal SimSeen Seen { get; } = new();

    internal bool IsUp => Host is not null;

    internal bool IsDamaged => Disk.Lost is not null;

    internal bool IsLeader => Host?.Core.Role == Role.Leader;
}

/// <summary>The scheduled wake-ups of a machine's core.</summary>
internal sealed class SimTimer
{
    /// <summary>The time of the scheduled tick, or <see cref="long.MaxValue"/> if there is none.</summary>
    internal long At { get; set; } = long.MaxValue;

    /// <summary>Identifies the current tick. Ticks with an older version are ignored.</summary>
    internal ulong Version { get; set; }

    /// <summary>The deadline that the tick is for, on the node's clock.</summary>
    internal Instant For { get; set; }

    /// <summary>Whether a deferred <see cref="CoreNode.Turn"/> is scheduled.</summary>
    internal bool IsTurnDue { get; set; }
}

/// <summary>The timing of stalls and disk-full periods on a machine's disk.</summary>
internal sealed class SimDiskTimes
{
    internal long StalledUntil { get; set; }

    internal long FullUntil { get; set; }

    /// <summary>The time at which all scheduled writes complete, on a disk that preserves their order.</summary>
    internal long FreeAt { get; set; }
}

/// <summary>The state of a leadership transfer from or to a machine.</summary>
internal sealed class SimTransfer
{
    /// <summary>
    /// The deadline for the transfer, on the node's clock. Meaningful only while <see cref="IsOpen"/> is true.
    /// </summary>
    internal Instant EndsBy { get; set; } = Instant.Never;

    internal bool IsOpen { get; set; }

    /// <summary>
    /// Whether the transfer began since the last <see cref="CoreNode.Turn"/>. If so, a result reported by the next turn
    /// belongs to an earlier transfer.
    /// </summary>
    internal bool IsNew { get; set; }

    /// <summary>Whether this machine is campaigning as the target of a leadership transfer.</summary>
    internal bool IsCampaigning { get; set; }
}

/// <summary>The state of a snapshot that a machine is fetching or is about to take.</summary>
internal sealed class SimFetch
{
    internal EntryId? Image { get; set; }

    internal long Bytes { get; set; }

    /// <summary>
    /// The condition that must hold before the next fetched snapshot is passed to the core. The wait has a deadline.
    /// </summary>
    internal SnapshotDeliveryTiming HandIn { get; set; }

    /// <summary>The deadline for that wait, or 0 if no snapshot is waiting yet.</summary>
    internal long HandInBy { get; set; }

    /// <summary>
    /// Whether the machine takes a snapshot as soon as it commits an entry while later entries are in transit.
    /// </summary>
    internal bool IsToBeTakenMidstream { get; set; }
}

/// <summary>The liveness information that a machine's core relies on while quiesced.</summary>
internal sealed class SimQuiescence
{
    /// <summary>
    /// The term and leader under which the core is quiesced, as of the last <see cref="CoreNode.Turn"/>, or null if it
    /// is active.
    /// </summary>
    internal (Term Term, NodeId? Leader)? Under { get; set; }

    /// <summary>Identifies the current peer poll. Polls with an older version are ignored.</summary>
    internal ulong WatchVersion { get; set; }

    /// <summary>The peers that the core relies on, by slot.</summary>
    internal PeerHeard?[] Heard { get; } = new PeerHeard?[World.SlotsMax];
}

/// <summary>Tracks whether a machine has recovered all the data that it lost.</summary>
internal sealed class SimHealth
{
    internal bool IsRepairing { get; set; }

    /// <summary>The highest committed index at the time of the last data loss.</summary>
    internal LogIndex LostThrough { get; set; }

    /// <summary>The number of consecutive checks at which the machine had recovered the lost data.</summary>
    internal int HealedChecks { get; set; }

    /// <summary>
    /// Whether the machine has had the recovered data for long enough to count as healed, even if the core still
    /// reports a repair.
    /// </summary>
    internal bool IsHealed { get; set; }

    /// <summary>
    /// The time since which the machine has been up and intact, or <see cref="long.MaxValue"/> if the last check found
    /// otherwise. Also records the incarnation.
    /// </summary>
    internal (long Since, int Life) Sound { get; set; } = (long.MaxValue, 0);
}

/// <summary>The last observed state of a machine's core, for checks that compare successive states.</summary>
internal sealed class SimSeen
{
    internal bool WasLeader { get; set; }

    internal LogIndex Commit { get; set; }

    /// <summary>The index of the configuration under which the machine was last seen as leader.</summary>
    internal LogIndex LedMembershipIndex { get; set; }

    /// <summary>
    /// The last time, on the node's clock, that the leader was granted a grace period for the quorum check.
    /// </summary>
    internal Instant PausedAt { get; set; } = Instant.DistantPast;

    /// <summary>The number of consecutive rejected appends in <see cref="RefusalsTerm"/>, by follower slot.</summary>
    internal int[] Refusals { get; } = new int[World.SlotsMax];

    internal Term RefusalsTerm { get; set; }

    /// <summary>
    /// The highest index that this incarnation acknowledged as durable to the leader of <see cref="AcknowledgedIn"/>.
    /// </summary>
    internal LogIndex Acknowledged { get; set; }

    internal Term AcknowledgedIn { get; set; }
}
