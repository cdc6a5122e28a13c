using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A node's external dependencies: disk, clock, network and random seed. They are real in production and simulated in
/// tests, while the node's own code stays the same.
/// </summary>
public sealed record NodeSeams
{
    /// <summary>Gets the node's data directory. <see cref="NodeOptions.DataDirectory"/> is ignored.</summary>
    public required IDisk Disk { get; init; }

    /// <summary>Measures a simulated <see cref="Disk"/>. If null, only a failed write shows that it is full.</summary>
    internal Func<DiskCapacity>? MeasureDisk { get; init; }

    /// <summary>
    /// Gets the wall clock and the monotonic clock. The monotonic clock must count time spent suspended
    /// (<see cref="SuspendAwareTime"/>); otherwise leases are not safe.
    /// </summary>
    public required TimeProvider Time { get; init; }

    /// <summary>
    /// Gets the seed for all of the node's randomness: the initial node ID, election timeouts and command seeds.
    /// </summary>
    public required ulong Seed { get; init; }

    /// <summary>Gets the transport between nodes.</summary>
    public required INetwork Network { get; init; }

    /// <summary>
    /// Gets the guard that authorizes connections and client requests. If null, everything is allowed.
    /// </summary>
    public INodeGuard? Guard { get; init; }

    /// <summary>Redirects client requests to other groups. Null if each group serves its own requests.</summary>
    internal ICallRouter? Router { get; init; }

    /// <summary>
    /// Gets the scheduler that decides when slow commands are appended to the log. If null, they are appended
    /// immediately.
    /// </summary>
    public IWriteTurns? Turns { get; init; }

    /// <summary>Returns a group's own scheduler, or null if the group uses <see cref="Turns"/>.</summary>
    internal Func<GroupId, IWriteTurns?>? GroupTurns { get; init; }

    /// <summary>
    /// Gets the function that produces the node's health report (<see cref="CallMethod.Vitals"/>). If null, the report
    /// states whether the state machines are running. Called on the thread pool, and may access the disk.
    /// </summary>
    internal Func<ValueTask<NodeVitals>>? Vitals { get; init; }

    /// <summary>
    /// Receives notifications from the application on another node (<see cref="GraftNode.NotifyMembersAsync"/>). Called
    /// on the connection's loop, and must return quickly.
    /// </summary>
    internal Action<ReadOnlyMemory<byte>>? Told { get; init; }

    /// <summary>
    /// Whether the host maintains the members of its other groups and reports their health itself, so that
    /// <see cref="CallMethod.ListKnownGroups"/> lists only the default group. Ignored while named groups exist.
    /// </summary>
    internal bool ManagesGroups { get; init; }

    /// <summary>
    /// Returns the index after which a group's log entries are still needed. Those entries are retained, unless the log
    /// grows so long that writes would have to wait for space. Called by the group's actor, and must return quickly.
    /// Null if no entries need to be retained.
    /// </summary>
    internal Func<GroupId, LogIndex>? NeedsAbove { get; init; }

    /// <summary>
    /// Called when a deleted group's state machine is disposed and the group has durably left the log. Runs on the
    /// thread for background I/O, possibly more than once for a group.
    /// </summary>
    internal Action<GroupId>? GroupDeleted { get; init; }

    /// <summary>
    /// Lists the groups that the host has files of, so that <see cref="GroupDeleted"/> is repeated after a crash.
    /// </summary>
    internal Func<IEnumerable<GroupId>>? ListStoredGroups { get; init; }

    /// <summary>
    /// Gets the context that runs all of the node's work. If null, the node uses the thread pool and dedicated threads.
    /// </summary>
    public SynchronizationContext? Context
    {
        get;
        init
        {
            field = value;
            if (value is not null)
            {
                CallerContext.Keep(value);
            }
        }
    }

    /// <summary>
    /// Gets the factory that creates and owns the node's meter. If null, the meter lives until the node is disposed,
    /// which never happens to a node that is killed in a simulation.
    /// </summary>
    public IMeterFactory? Meters { get; init; }

    /// <summary>
    /// Gets the simulated latency of the next log fsync and of the next read of old entries. Used only with
    /// <see cref="Context"/>. If null, no latency is simulated.
    /// </summary>
    public Func<TimeSpan>? FlushTime { get; init; }

    /// <summary>
    /// Replaces the limit on concurrent campaigns and the threshold for early quiescence, so that a simulation reaches
    /// both with few groups.
    /// </summary>
    internal int? ActiveGroupsMax { get; init; }

    /// <summary>Replaces <see cref="FlushTime"/> for reads of old entries.</summary>
    internal Func<TimeSpan>? ReadTime { get; init; }

    /// <summary>
    /// Returns the number of disk calls so far. Used only with <see cref="Context"/>, to detect an actor that blocks on
    /// the disk.
    /// </summary>
    internal Func<long>? DiskCalls { get; init; }
}
