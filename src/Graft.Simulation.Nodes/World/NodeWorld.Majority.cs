using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>The liveness guarantee, checked continuously: a majority that is up, connected and intact has a leader, and
/// acknowledged writes are readable.</content>
/// </summary>
/// <remarks>
/// Whether a node is intact is determined from the injected disk faults and the node's progress since then, never from
/// the health that the node reports.
/// </remarks>
public sealed partial class NodeWorld
{
    private const int ElectionTimeouts = 25;

    // The time since which each directed link has been open.
    private readonly SortedDictionary<(string From, string To), long> _openSince = [];
    private long _servedAt;
    private long _checkedAt;

    /// <summary>
    /// The time within which a majority must have a leader. Extended when messages, process scheduling and flushes can
    /// be slow, which can make campaigns fail repeatedly.
    /// </summary>
    private TimeSpan LeaderTime => ElectionTimeouts * (_options.ElectionTimeout + SlownessMax);

    private TimeSpan SlownessMax =>
        (_options.Network.SlowPerMille > 0 ? 2 * _options.Network.SlowMax : TimeSpan.Zero)
        + (!_isCalm && _options.LateTurns > 0 ? 2 * _options.LateMax : TimeSpan.Zero)
        + (_isCalm ? TimeSpan.Zero : 2 * _options.FlushTimeMax);

    private void CheckMajority()
    {
        long now = _loop.Now;
        foreach (SimulatedNode node in _nodes)
        {
            RecordHealth(node, now);
        }

        long since = now - LeaderTime.Ticks;
        int due = _history.FloorAt(Math.Max(0, since));
        if (_nodes.Exists(node => Leads(node) && node.Machine?.Length >= due))
        {
            _servedAt = now;
            if (_checkedAt < since)
            {
                // Occasionally confirm that a qualifying majority exists, to show that the check is not vacuous.
                _checkedAt = now;
                if (FindMajority(since) is not null)
                {
                    Mark(NodeMark.MajorityServed);
                }
            }
        }
        else if (_servedAt < since && FindMajority(since) is { } majority)
        {
            _loop.Fail(
                "invariant violated: a majority that is up, connected and intact must have a leader with "
                    + "all acknowledged "
                    + $"writes within {ElectionTimeouts} election timeouts: "
                    + $"{string.Join(", ", majority.Select(static node => node.Name))} have had no such leader "
                    + $"since {new TimeSpan(_servedAt)} ({Describe()})"
            );
        }
    }

    private void RecordHealth(SimulatedNode node, long now)
    {
        // These values reveal a restart or pause that began and ended between two checks.
        (int, long) incarnation = (node.StartCount, node.Process?.PausedTicks ?? 0);
        bool isHealthy = IsHealthy(node);
        bool isNew = node.Sound.Since == long.MaxValue || node.Sound.In != incarnation;
        node.Sound = (
            !isHealthy ? long.MaxValue
            : isNew ? now
            : node.Sound.Since,
            incarnation
        );
        foreach (SimulatedNode other in _nodes)
        {
            (string, string) link = (node.Name, other.Name);
            if (!_network.IsOpen(node.Name, other.Name))
            {
                _openSince[link] = long.MaxValue;
            }
            else if (_openSince.GetValueOrDefault(link, long.MaxValue) == long.MaxValue)
            {
                _openSince[link] = now;
            }
        }
    }

    /// <summary>Whether a node is up and intact, according to the injected faults.</summary>
    private bool IsHealthy(SimulatedNode node) =>
        node
            is {
                IsRetired: false,
                IsCorrupted: false,
                State: NodeState.Starting or NodeState.Running,
                Process.State: ProcessState.Running,
                Id: not null
            }
        && node.Stored is not { HasFailed: true }
        && node.Machine is not ExecutingListMachine { IsPoisoned: true }
        && node.StalledUntil <= _loop.Now
        && node.Disk is { HasDied: false, QuotaBytes: null };

    /// <summary>
    /// Finds a majority that has been healthy and mutually connected since the given time, and has all acknowledged
    /// writes.
    /// </summary>
    private SimulatedNode[]? FindMajority(long since)
    {
        SimulatedNode[] healthy = [.. _nodes.Where(node => node.Sound.Since <= since)];
        Membership[] configurations =
        [
            .. Members
                .Select(static node => node.Running?.Group().Members)
                .OfType<Membership>()
                .Where(static members => !members.Members.IsEmpty)
                .Distinct(),
        ];
        for (int chosen = (1 << healthy.Length) - 1; chosen > 0 && configurations.Length > 0; chosen--)
        {
            SimulatedNode[] subset = [.. healthy.Where((_, position) => ((chosen >> position) & 1) == 1)];
            if (
                Array.TrueForAll(configurations, members => IsMajority(members, subset))
                && AreConnected(subset, since)
                && Array.Exists(subset, HoldsConfirmed)
            )
            {
                return subset;
            }
        }

        return null;
    }

    private static bool IsMajority(Membership members, SimulatedNode[] subset)
    {
        int incoming = Count(members.IncomingVoters);
        int outgoing = Count(members.OutgoingVoters);
        return incoming * 2 > members.IncomingVoters.Length
            && (!members.IsJoint || outgoing * 2 > members.OutgoingVoters.Length);

        int Count(ReadOnlySpan<NodeId> voters)
        {
            int count = 0;
            foreach (NodeId voter in voters)
            {
                count += Array.Exists(subset, node => node.Id == voter) ? 1 : 0;
            }

            return count;
        }
    }

    private bool AreConnected(SimulatedNode[] subset, long since) =>
        Array.TrueForAll(subset, node =>
            Array.TrueForAll(subset, other => node == other || _openSince[(node.Name, other.Name)] <= since)
        );

    /// <summary>
    /// Whether a node has the last write that a caller observed, and so could become leader without losing data. The
    /// write may be applied, or only in the log and not yet known to be committed.
    /// </summary>
    private bool HoldsConfirmed(SimulatedNode node)
    {
        if (node.Kind == MemberKind.Witness || node.Machine is null)
        {
            return false;
        }

        return node.Machine.Length >= _history.Floor
            || HoldsInLog(node, _history.LastKnown, _history.CommandAt(_history.Floor - 1));
    }

    private static bool HoldsInLog(SimulatedNode node, LogIndex index, string command)
    {
        SimulatedDisk disk = node.Disk.Fork();
        disk.StopFaults();
        try
        {
            return LogTools
                .Export(disk, GraftNode.DefaultGroup, index, index)
                .Any(entry => entry.Payload.Span.IndexOf(System.Text.Encoding.UTF8.GetBytes(command)) >= 0);
        }
        catch (Exception exception) when (exception is LogDamagedException or DiskException or StorageRefusedException)
        {
            // The entry hasn't arrived yet, or is in a snapshot that isn't restored yet.
            return false;
        }
    }
}
