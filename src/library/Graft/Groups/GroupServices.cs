using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Services shared by all groups of a node.</summary>
internal sealed record GroupServices
{
    internal required NodeScheduler Scheduler { get; init; }

    internal required INodeFailure Failure { get; init; }

    internal NodeClock Clock => Deadlines.Clock;

    internal required DeadlineQueue Deadlines { get; init; }

    /// <summary>Resumes the callers of completed writes. Null if the scheduler or the clock is simulated.</summary>
    internal CallerResumer? Resumer { get; init; }

    /// <summary>The log, for reading only. Writes go through <see cref="Queue"/>.</summary>
    internal WriteAheadLog Log => Disk.Log;

    internal required DiskGovernor Disk { get; init; }

    internal required ILogQueue Queue { get; init; }

    /// <summary>Measures the log's fsync latency.</summary>
    internal required FlushWatch Flushes { get; init; }

    internal required NodeMeters Meters { get; init; }

    /// <summary>Writes events to the host's logger. Null if no logger is configured.</summary>
    internal NodeEvents? Events { get; init; }

    /// <summary>Publishes events to the application.</summary>
    internal required EventBroadcaster Broadcaster { get; init; }

    /// <summary>The names of the nodes, for messages.</summary>
    internal NodeNameTable? Names { get; init; }

    /// <summary>Returns the name of a group's database, or null if the group has none.</summary>
    internal Func<GroupId, string?>? FindDatabase { get; init; }

    /// <summary>
    /// Returns the contract that a member has recorded in any group in which this node has the given contract.
    /// </summary>
    internal Func<NodeId, CommandContract, byte[]?>? FindContract { get; init; }

    internal required SnapshotStore Snapshots { get; init; }

    /// <summary>The queue for short, latency-sensitive disk work: reading old entries and opening snapshots.</summary>
    internal required BackgroundIoQueue Lane { get; init; }

    /// <summary>The queue for writing snapshots. This runs application code, and any snapshot may take long.</summary>
    internal required BackgroundIoQueue SnapshotLane { get; init; }

    /// <summary>The buffers for reading old entries.</summary>
    internal EntryLoads Loads { get; } = new();

    /// <summary>Tracks the total size of the entries that all groups have in memory.</summary>
    internal required EntryMemory Memory { get; init; }

    internal required NamedGroupLimits NamedLimits { private get; init; }

    /// <summary>The queue for computing state digests, which may occupy a thread for a long time.</summary>
    internal required BackgroundIoQueue DigestLane { get; init; }

    internal required IPeers Peers { get; init; }

    /// <summary>Monitors the peers of quiesced groups.</summary>
    internal required QuiescedPeerMonitor Rest { get; init; }

    internal required ElectionPacer Pacer { get; init; }

    internal required AwakeGroupCounter Awake { get; init; }

    /// <summary>Null if no logger is configured.</summary>
    internal ElectionWaveLog? ElectionWaves { get; init; }

    /// <inheritdoc cref="NodeSeams.NeedsAbove"/>
    internal Func<GroupId, LogIndex>? NeedsAbove { get; init; }

    /// <summary>Forwards a write to the current leader. Null if forwarding is disabled.</summary>
    internal Action<GroupActor, PendingWrite>? Forward { get; init; }

    /// <summary>Called when this node is removed from a group.</summary>
    internal Action<Removal>? Removed { get; init; }

    /// <summary>Called when a local group moves to a later epoch.</summary>
    internal Action? EpochRisen { get; init; }

    /// <summary>
    /// Called when a group is created or deleted. Receives the group, the initial members (empty if deleted), the
    /// creating entry (zero if unknown), and whether this node leads the group whose log records the change.
    /// </summary>
    internal Action<GroupId, Membership, LogIndex, bool>? GroupCreated { get; init; }

    /// <inheritdoc cref="IApplierHost.NamesChanged"/>
    internal Action<GroupNameTable>? NamesChanged { get; init; }

    /// <summary>Called when the log records a node's address. An empty string removes the address.</summary>
    internal Action<NodeId, string>? AddressLearned { get; init; }

    /// <summary>Returns the limits that a group shares with others; null unless the group is a named one.</summary>
    internal NamedGroupLimits? LimitsOf(GroupId id) => GroupNames.IsAssigned(id) ? NamedLimits : null;

    /// <summary>Returns the size of a group's own cache. Those of the named groups share one total.</summary>
    internal long CacheBytesOf(GroupId id, long bytesMax) =>
        GroupNames.IsAssigned(id)
            ? Math.Min(Memory.BytesMax / Math.Max(1, Disk.Ledger.GroupCount), bytesMax)
            : bytesMax;

    /// <summary>
    /// Returns the group's data as recovered from the log at node startup, or null if the log had none.
    /// </summary>
    internal RecoveredGroup? FindInLog(GroupId id)
    {
        ImmutableArray<RecoveredGroup> groups = Log.Recovery.Groups;
        (int low, int high) = (0, groups.Length);
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = groups[middle].Id < id ? (middle + 1, high) : (low, middle);
        }

        return low < groups.Length && groups[low].Id == id ? groups[low] : null;
    }
}
