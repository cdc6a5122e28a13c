using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The liveness guarantee, checked continuously: a majority that is up, connected and intact has a leader, and
/// acknowledged writes are readable.
/// </summary>
/// <remarks>
/// Whether a node is intact is determined from the injected disk faults and the node's progress since then, never from
/// the health that the node reports.
/// </remarks>
internal sealed class MajorityCheck(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    RunPhase phase,
    RunLog log,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter
)
{
    private const int ElectionTimeouts = 25;

    // The time since which each directed link has been open.
    private readonly SortedDictionary<(string From, string To), long> _openSince = [];

    // The time since which each node has been up and intact, or long.MaxValue if the last check found otherwise. Also
    // records the incarnation and that incarnation's total pause time.
    private readonly SortedDictionary<string, (long Since, (int Life, long Paused) In)> _sound = new(
        StringComparer.Ordinal
    );
    private long _servedAt;
    private long _checkedAt;

    /// <summary>
    /// The time within which a majority must have a leader. Extended when messages, process scheduling and flushes can
    /// be slow, which can make campaigns fail repeatedly.
    /// </summary>
    private TimeSpan LeaderTime => ElectionTimeouts * (options.ElectionTimeout + SlownessMax);

    private TimeSpan SlownessMax =>
        (options.Network.SlowPerMille > 0 ? 2 * options.Network.SlowMax : TimeSpan.Zero)
        + (!phase.IsCalm && options.LateTurns > 0 ? 2 * options.LateMax : TimeSpan.Zero)
        + (phase.IsCalm ? TimeSpan.Zero : 2 * options.FlushTimeMax);

    internal void Start()
    {
        _servedAt = loop.Now;
        loop.Observe(options.ElectionTimeout / 2, CheckMajority);
    }

    private void CheckMajority()
    {
        long now = loop.Now;
        foreach (SimulatedNode node in cluster.Nodes)
        {
            RecordHealth(node, now);
        }

        long since = now - LeaderTime.Ticks;
        int due = history.FloorAt(Math.Max(0, since));
        if (cluster.Nodes.Any(node => Leads(node) && node.Machine?.Length >= due))
        {
            _servedAt = now;
            if (_checkedAt < since)
            {
                // Occasionally confirm that a qualifying majority exists, to show that the check is not vacuous.
                _checkedAt = now;
                if (FindMajority(since) is not null)
                {
                    log.Mark(NodeMark.MajorityServed);
                }
            }
        }
        else if (_servedAt < since && FindMajority(since) is { } majority)
        {
            loop.Fail(
                "invariant violated: a majority that is up, connected and intact must have a leader with "
                    + "all acknowledged "
                    + $"writes within {ElectionTimeouts} election timeouts: "
                    + $"{string.Join(", ", majority.Select(static node => node.Name))} have had no such leader "
                    + $"since {new TimeSpan(_servedAt)} ({waiter.Describe()})"
            );
        }
    }

    // A stopping leader continues to serve while it waits for open transactions. NodeLifecycle limits that time.
    private static bool Leads(SimulatedNode node) =>
        node.IsLeader
        || (
            node is { State: NodeState.Stopping, Tested: TestedExecutingMachine { Drain.IsIdle: false } }
            && node.Node!.Group().IsLeader
        );

    private void RecordHealth(SimulatedNode node, long now)
    {
        // These values reveal a restart or pause that began and ended between two checks.
        (int, long) incarnation = (node.StartCount, node.Process?.PausedTicks ?? 0);
        bool isHealthy = IsHealthy(node);
        (long since, (int, long) last) = SoundOf(node);
        bool isNew = since == long.MaxValue || last != incarnation;
        _sound[node.Name] = (
            !isHealthy ? long.MaxValue
            : isNew ? now
            : since,
            incarnation
        );
        foreach (SimulatedNode other in cluster.Nodes)
        {
            (string, string) link = (node.Name, other.Name);
            if (!network.IsOpen(node.Name, other.Name))
            {
                _openSince[link] = long.MaxValue;
            }
            else if (_openSince.GetValueOrDefault(link, long.MaxValue) == long.MaxValue)
            {
                _openSince[link] = now;
            }
        }
    }

    private (long Since, (int Life, long Paused) In) SoundOf(SimulatedNode node) =>
        _sound.GetValueOrDefault(node.Name, (long.MaxValue, default));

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
        && node.StalledUntil <= loop.Now
        && node.Disk is { HasDied: false, QuotaBytes: null };

    /// <summary>
    /// Finds a majority that has been healthy and mutually connected since the given time, and has all acknowledged
    /// writes.
    /// </summary>
    private SimulatedNode[]? FindMajority(long since)
    {
        SimulatedNode[] healthy = [.. cluster.Nodes.Where(node => SoundOf(node).Since <= since)];
        Membership[] configurations =
        [
            .. cluster
                .Members.Select(static node => node.Running?.Group().Members)
                .OfType<Membership>()
                .Where(static members => !members.Members.IsEmpty)
                .Distinct(),
        ];
        for (int chosen = (1 << healthy.Length) - 1; chosen > 0 && configurations.Length > 0; chosen--)
        {
            SimulatedNode[] subset = [.. healthy.Where((_, position) => ((chosen >> position) & 1) == 1)];
            if (
                Array.TrueForAll(configurations, members => SimulatedCluster.IsMajority(members, subset))
                && AreConnected(subset, since)
                && Array.Exists(subset, HoldsConfirmed)
            )
            {
                return subset;
            }
        }

        return null;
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

        return node.Machine.Length >= history.Floor
            || HoldsInLog(node, history.LastKnown, history.CommandAt(history.Floor - 1));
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
