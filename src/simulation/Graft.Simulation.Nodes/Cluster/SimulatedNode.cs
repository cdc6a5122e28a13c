using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>A simulated machine: a disk, and the node that is currently running.</summary>
internal sealed class SimulatedNode(string name, SimulatedDisk disk, TimeSpan wallError, int drift)
{
    internal string Name => name;

    /// <summary>The current disk. Some faults replace the disk.</summary>
    internal SimulatedDisk Disk { get; set; } = disk;

    /// <summary>How much faster than simulated time the monotonic clock runs, in parts per million.</summary>
    internal int Drift => drift;

    /// <summary>
    /// The join addresses that the node was first given. Like a real configuration file, the list is rarely updated.
    /// </summary>
    internal List<NodeAddress> Join { get; } = [];

    /// <summary>The simulated time, in ticks, until which the disk makes nothing durable.</summary>
    internal long StalledUntil { get; set; }

    /// <summary>The number of failed disk calls at the last check.</summary>
    internal long FailuresSeen { get; set; }

    /// <summary>
    /// Whether the disk has been corrupted or has lost data. Cleared when the disk is replaced, or when the node has
    /// recovered from a <see cref="NodeLoss"/>.
    /// </summary>
    internal bool IsCorrupted { get; set; }

    /// <summary>Whether the disk has been full since a state machine last halted for that reason.</summary>
    internal bool HasFilled { get; set; }

    internal NodeAddress Address { get; } = new(name, 4001);

    internal NodeState State { get; set; }

    /// <summary>The current incarnation's process, or null before the first start.</summary>
    internal SimulatedProcess? Process { get; set; }

    /// <summary>The node, or null while starting or down.</summary>
    internal GraftNode? Node { get; set; }

    internal ListMachine? Machine { get; set; }

    /// <summary>The state machines of the additional groups that this incarnation knows of.</summary>
    internal SortedDictionary<GroupId, ListMachine> OtherMachines { get; } = [];

    /// <summary>The state machine under test, or null unless that machine stores state on disk.</summary>
    internal TestedDiskMachine? Tested { get; set; }

    /// <summary>The state machine's own on-disk state, or null for an in-memory state machine.</summary>
    internal StoredState? Stored { get; set; }

    /// <summary>
    /// An earlier copy of the machine's disks, with the number of commands known to be applied at that time.
    /// </summary>
    internal (SimulatedDisk Disk, StoredState? Stored, int Confirmed)? Copy { get; set; }

    /// <summary>The node ID, known once the node has run.</summary>
    internal NodeId? Id { get; set; }

    /// <summary>The role that the node joins in.</summary>
    internal MemberKind Kind { get; init; }

    /// <summary>
    /// Whether the node was shut down permanently, because it was removed, was not allowed to join or was lost.
    /// </summary>
    internal bool IsRetired { get; set; }

    /// <summary>The wall clock's offset, which persists across restarts.</summary>
    internal TimeSpan WallError { get; set; } = wallError;

    /// <summary>The number of times that the node was started.</summary>
    internal int StartCount { get; set; }

    /// <summary>The node, or null while starting, stopping or down.</summary>
    internal GraftNode? Running => State == NodeState.Running ? Node : null;

    internal bool IsLeader => Running is { } running && running.Group().IsElected;

    /// <summary>Runs a call on the node, as a work item of the node's process.</summary>
    internal async Task<T> InvokeAsync<T>(Func<GraftNode, Task<T>> call)
    {
        var completion = new TaskCompletionSource<T>();
        Process!.Start(async () => completion.SetResult(await call(Running!)));
        return await completion.Task;
    }

    /// <summary>Whether a disk call has failed since the last check.</summary>
    internal bool HasDiskFailed()
    {
        long failures = Disk.Count(DiskFault.Fail);
        bool hasFailed = failures > FailuresSeen;
        FailuresSeen = failures;
        return hasFailed;
    }

    /// <summary>Discards all state of the current incarnation.</summary>
    internal void MarkDown()
    {
        (State, Node, Machine, Tested) = (NodeState.Down, null, null, null);
        OtherMachines.Clear();
    }
}
