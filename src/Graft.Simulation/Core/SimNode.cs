using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A machine of the world: a disk that outlives its processes, a clock, and at most one process.</summary>
internal sealed class SimNode(int slot, CoreDisk disk, bool isWitness)
{
    internal int Slot { get; } = slot;

    internal NodeId Id { get; } = new((ulong)slot);

    internal CoreDisk Disk { get; } = disk;

    internal SimDiskTimes DiskTimes { get; } = new();

    internal bool IsWitness { get; } = isWitness;

    /// <summary>The process; null while it is down.</summary>
    internal CoreNode? Host { get; set; }

    internal StepInvariants? Invariants { get; set; }

    internal DriftingClock Clock { get; set; }

    internal SimTimer Timer { get; } = new();

    /// <summary>Rises with each start and each crash: what was scheduled for another life doesn't happen.</summary>
    internal int Life { get; set; } = 1;

    /// <summary>Its disk is gone for good, and with it its identity.</summary>
    internal bool IsWiped { get; set; }

    /// <summary>Removed and shut down.</summary>
    internal bool IsRetired { get; set; }

    internal bool IsStopped { get; set; }

    /// <summary>Its process stands still until a <see cref="EventKind.Resume"/>.</summary>
    internal bool IsPaused { get; set; }

    /// <summary>What came in during a pause.</summary>
    internal List<SimEvent> Backlog { get; } = [];

    /// <summary>
    /// Where the configuration stands that made it a member without a vote; it isn't to vote before it has that.
    /// </summary>
    internal LogIndex BroughtInAt { get; set; }

    /// <summary>Reads in progress, by id.</summary>
    internal Dictionary<ulong, OpenRead> Reads { get; } = [];

    /// <summary>Proposed here in this life and not yet applied, oldest first.</summary>
    internal Queue<EntryId> Proposals { get; } = new();

    internal SimTransfer Transfer { get; } = new();

    internal SimFetch Fetch { get; } = new();

    internal SimRest Rest { get; } = new();

    internal SimHealth Health { get; } = new();

    internal SimSeen Seen { get; } = new();

    internal bool IsUp => Host is not null;

    internal bool IsDamaged => Disk.Lost is not null;

    internal bool IsLeader => Host?.Core.Role == Role.Leader;
}

/// <summary>The wake-ups of a machine's core that are scheduled.</summary>
internal sealed class SimTimer
{
    /// <summary>When the scheduled tick happens; <see cref="long.MaxValue"/> if there is none.</summary>
    internal long At { get; set; } = long.MaxValue;

    /// <summary>Which of the scheduled ticks counts.</summary>
    internal ulong Version { get; set; }

    /// <summary>The deadline that it's for, by the node's clock.</summary>
    internal Instant For { get; set; }

    /// <summary>A Turn is scheduled for later.</summary>
    internal bool IsTurnDue { get; set; }
}

/// <summary>A machine's disk, as it is late or full.</summary>
internal sealed class SimDiskTimes
{
    internal long StalledUntil { get; set; }

    internal long FullUntil { get; set; }

    /// <summary>When all writes that are scheduled are done, on a disk that keeps their order.</summary>
    internal long FreeAt { get; set; }
}

/// <summary>A transfer of leadership that was begun at a machine, or to it.</summary>
internal sealed class SimTransfer
{
    /// <summary>When it has to have ended, by the node's clock; Never if there is none.</summary>
    internal Instant EndsBy { get; set; } = Instant.Never;

    internal bool IsOpen { get; set; }

    /// <summary>Begun since the last Turn: an end that this Turn tells of is an earlier one's.</summary>
    internal bool IsNew { get; set; }

    /// <summary>This machine stands for election because it was told to take over.</summary>
    internal bool IsStanding { get; set; }
}

/// <summary>A snapshot that a machine fetches or is about to take.</summary>
internal sealed class SimFetch
{
    internal EntryId? Image { get; set; }

    internal long Bytes { get; set; }

    /// <summary>
    /// What the next snapshot that was fetched waits for before the core gets it, though not for ever.
    /// </summary>
    internal HandIn HandIn { get; set; }

    /// <summary>Until when it waits for that; 0 if there is no such snapshot yet.</summary>
    internal long HandInBy { get; set; }

    /// <summary>
    /// The machine takes a snapshot as soon as it commits something while more of it is on its way already.
    /// </summary>
    internal bool IsToBeTakenMidstream { get; set; }
}

/// <summary>What a machine's core relies on while it rests.</summary>
internal sealed class SimRest
{
    /// <summary>The leadership under which it rests, as of the last Turn; null if it doesn't.</summary>
    internal (Term Term, NodeId? Leader)? Under { get; set; }

    /// <summary>Which of the scheduled looks at its peers counts.</summary>
    internal ulong WatchVersion { get; set; }

    /// <summary>The peers that it relies on, by slot.</summary>
    internal PeerHeard?[] Heard { get; } = new PeerHeard?[World.SlotsMax];
}

/// <summary>Whether a machine has all again that it lost.</summary>
internal sealed class SimHealth
{
    internal bool IsRepairing { get; set; }

    /// <summary>What was confirmed when it last lost something.</summary>
    internal LogIndex LostThrough { get; set; }

    /// <summary>At how many looks in succession it has had all of that again.</summary>
    internal int HealedLooks { get; set; }

    /// <summary>It has had all of that for long enough, whatever it says itself.</summary>
    internal bool IsHealed { get; set; }

    /// <summary>
    /// Since when it has been up and whole, as of the last look; <see cref="long.MaxValue"/> if it isn't. And in which
    /// life.
    /// </summary>
    internal (long Since, int Life) Sound { get; set; } = (long.MaxValue, 0);
}

/// <summary>What was last seen of a machine's core, for rules that compare it with what comes next.</summary>
internal sealed class SimSeen
{
    internal bool WasLeader { get; set; }

    internal LogIndex Commit { get; set; }

    /// <summary>The configuration that it led.</summary>
    internal LogIndex LedMembershipIndex { get; set; }

    /// <summary>When its leadership last had a reason not to doubt its quorum for a while, by its clock.</summary>
    internal Instant PausedAt { get; set; } = Instant.DistantPast;

    /// <summary>Refusals of its appends in a row, by the follower's slot, in <see cref="RefusalsTerm"/>.</summary>
    internal int[] Refusals { get; } = new int[World.SlotsMax];

    internal Term RefusalsTerm { get; set; }

    /// <summary>What this life has told a leader of <see cref="AcknowledgedIn"/> to be durable here.</summary>
    internal LogIndex Acknowledged { get; set; }

    internal Term AcknowledgedIn { get; set; }
}
