using System.Globalization;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>The simulation options that a seed chooses at the start of a run. They are printed in the report.</summary>
internal sealed class NodeWorldOptions
{
    // Faults of on-disk states are generated separately (FaultSchedule.DrawStateFault).
    private static readonly NodeFault[] Kinds =
    [
        .. Enum.GetValues<NodeFault>().Where(static kind => kind < NodeFault.StateError),
    ];

    // The lowest limit is smaller than one group's cache of old entries. In production, such memory pressure would
    // require a thousand groups.
    private static readonly long[] LowReceiveLimits = [64 << 10, 3 << 20, 4 << 20];

    private readonly int[] _weights = new int[Kinds.Length];

    internal NodeWorldOptions(SeededRandom random, bool replicatesEffects)
    {
        Nodes = random.Chance(100) ? random.Next(1, 2) : random.Next(3, 5);
        Clients = random.Next(1, 3);
        ElectionTimeout = TimeSpan.FromMilliseconds(random.Next(150, 600));
        SegmentBytes = random.Next(1, 4) * (64L << 10);
        LogCacheBytes = random.Next(1, 4) * (64 << 10);
        CommandBytesMax = (int)Math.Min(LogCacheBytes / 8, SegmentBytes / 4) - 128;
        PayloadMax = random.Chance(300) ? CommandBytesMax : random.Next(0, 600);
        SnapshotLogBytes = random.Chance(700) ? random.Next(500, 30_000) : 64 << 20;
        TrailingEntries = random.Chance(800) ? (ulong)random.Next(0, 20) : 10_000;
        LateTurns = random.Chance(500) ? random.Next(1, 60) : 0;
        LateMax = TimeSpan.FromMilliseconds(random.Next(1, 40));
        SlowApplies = random.Chance(400) ? random.Next(1, 300) : 0;
        SlowApplyMax = TimeSpan.FromMilliseconds(random.Next(1, 150));
        FaultPause = TimeSpan.FromMilliseconds(random.Next(30, 1500));
        CallPause = TimeSpan.FromMilliseconds(random.Next(2, 120));
        OutstandingMax = random.Next(1, 12);
        WallErrorMax = random.Chance(500) ? TimeSpan.FromHours(2) : TimeSpan.Zero;
        SessionLifetime = random.Chance(400) ? TimeSpan.FromSeconds(random.Next(1, 4)) : TimeSpan.FromMinutes(10);
        CompareInterval = random.Chance(500) ? TimeSpan.FromMilliseconds(random.Next(200, 5000)) : TimeSpan.Zero;
        Network = new SimulatedNetworkOptions
        {
            LatencyMax = TimeSpan.FromMicroseconds(random.Next(10, 8000)),
            SlowPerMille = random.Chance(500) ? random.Next(1, 100) : 0,
            SlowMax = TimeSpan.FromMilliseconds(random.Next(1, 300)),
            SplitPerMille = random.Chance(500) ? random.Next(1, 300) : 0,
        };
        SnapshotTimeMax = random.Chance(500) ? TimeSpan.FromMilliseconds(random.Next(1, 3000)) : TimeSpan.Zero;
        DriftMax = random.Chance(500) ? random.Next(1, 9_900) : 0;
        FlushTimeMax = random.Chance(400) ? TimeSpan.FromMicroseconds(random.Next(10, 20_000)) : TimeSpan.Zero;
        JoinTimeout = random.Chance(500) ? TimeSpan.FromSeconds(15) : TimeSpan.FromMinutes(5);
        foreach (NodeFault kind in Kinds)
        {
            // Give multi-step scenarios more weight, because they need several attempts to reach their target state.
            int most = kind is NodeFault.Overtake or NodeFault.Turnover or NodeFault.Topple ? 30 : 10;
            _weights[(int)kind] = random.Chance(500) ? random.Next(1, most) : 0;
        }

        IsStateStored = random.Chance(400) || replicatesEffects;

        // Limit corruption so that the cluster can always recover (a "fault atlas"). Only one disk is corrupted, and
        // every committed entry must also be on another disk. So there are at least three full members, no member
        // leaves, and no witness joins, since a witness acknowledges entries without storing their payloads.
        HasRot = Nodes >= 3 && random.Chance(150);
        if (HasRot)
        {
            Disable(NodeFault.Remove, NodeFault.Replace, NodeFault.Demote, NodeFault.Turnover);
        }
        else
        {
            Disable(NodeFault.Rot);
        }

        // Runs with additional groups remove no members. A removed node is removed from the first group only and then
        // shut down, so the other groups would lose their voters.
        HasGroups = random.Chance(350);
        Gathers = random.Chance(500);
        ReceivedBytesMax = random.Chance(500) ? LowReceiveLimits[random.Next(0, 2)] : 256 << 20;
        Disable(
            HasGroups
                ? [NodeFault.Remove, NodeFault.Replace, NodeFault.Turnover]
                : [NodeFault.CreateGroup, NodeFault.DeleteGroup]
        );
        Effects = replicatesEffects ? new EffectsWorkload(random.Fork()) : null;

        void Disable(params ReadOnlySpan<NodeFault> kinds)
        {
            foreach (NodeFault kind in kinds)
            {
                _weights[(int)kind] = 0;
            }
        }
    }

    internal int Nodes { get; }

    internal int Clients { get; }

    internal TimeSpan ElectionTimeout { get; }

    internal TimeSpan PriorityDelay => ElectionTimeout;

    internal TimeSpan PriorityPause => ElectionTimeout * 20;

    internal long SegmentBytes { get; }

    internal int LogCacheBytes { get; }

    internal int CommandBytesMax { get; }

    /// <summary>The maximum number of padding bytes after a command's name.</summary>
    internal int PayloadMax { get; }

    internal long SnapshotLogBytes { get; }

    internal ulong TrailingEntries { get; }

    /// <summary>
    /// The number of a node's turns (scheduled work items) per thousand that are delayed, by up to
    /// <see cref="LateMax"/>.
    /// </summary>
    internal int LateTurns { get; }

    internal TimeSpan LateMax { get; }

    /// <summary>The number of state machine steps per thousand that take up to <see cref="SlowApplyMax"/>.</summary>
    internal int SlowApplies { get; }

    internal TimeSpan SlowApplyMax { get; }

    /// <summary>The typical interval between faults.</summary>
    internal TimeSpan FaultPause { get; }

    /// <summary>The maximum time to write a state for a snapshot.</summary>
    internal TimeSpan SnapshotTimeMax { get; }

    /// <summary>The typical interval between one caller's calls.</summary>
    internal TimeSpan CallPause { get; }

    /// <summary>The maximum number of concurrent calls per caller.</summary>
    internal int OutstandingMax { get; }

    internal TimeSpan WallErrorMax { get; }

    internal TimeSpan SessionLifetime { get; }

    internal TimeSpan CompareInterval { get; }

    /// <summary>Whether state machines keep their state on a separate disk, rather than in memory.</summary>
    internal bool IsStateStored { get; }

    /// <summary>The commands of a run with effects replication, or null in other runs.</summary>
    internal EffectsWorkload? Effects { get; }

    /// <summary>The leader priorities and state machine versions.</summary>
    internal required RolloutPlan Rollouts { get; init; }

    /// <summary>Whether the nodes act as if they had many groups: they pace campaigns and quiesce early.</summary>
    internal bool IsCrowded { get; init; }

    /// <summary>Whether additional groups are created and written to.</summary>
    internal bool HasGroups { get; }

    /// <summary>Whether one machine's disk gets corrupted.</summary>
    internal bool HasRot { get; }

    /// <summary>Whether a node's threads run the work that they trigger inline.</summary>
    internal bool Gathers { get; }

    /// <summary>
    /// The limit on received but unprocessed entries, in bytes, above which a node drops further appends.
    /// </summary>
    internal long ReceivedBytesMax { get; }

    /// <summary>
    /// The maximum drift of monotonic clocks from simulated time, in parts per million. It is less than the drift that
    /// nodes are configured to tolerate.
    /// </summary>
    internal int DriftMax { get; }

    /// <summary>The maximum duration of a flush or read while no disk is stalled.</summary>
    internal TimeSpan FlushTimeMax { get; }

    /// <summary>
    /// The time after which a starting node stops trying to join. Witnesses use a fixed timeout instead.
    /// </summary>
    internal TimeSpan JoinTimeout { get; }

    internal SimulatedNetworkOptions Network { get; }

    /// <summary>Picks the drift of a new monotonic clock, in parts per million.</summary>
    internal int DrawDrift(SeededRandom random) => DriftMax == 0 ? 0 : random.Next(0, DriftMax * 2) - DriftMax;

    /// <summary>Picks a random kind of fault that is enabled in this world, or returns null if none is.</summary>
    internal NodeFault? Draw(SeededRandom random)
    {
        int sum = _weights.Sum();
        int drawn = sum == 0 ? 0 : random.Next(0, sum - 1);
        for (int i = 0; i < _weights.Length && sum > 0; i++)
        {
            drawn -= _weights[i];
            if (drawn < 0)
            {
                return Kinds[i];
            }
        }

        return null;
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Nodes} nodes, {Clients} clients, election timeout {ElectionTimeout.TotalMilliseconds} ms, segments "
                + $"{SegmentBytes >> 10} KiB, cache {LogCacheBytes >> 10} KiB, payloads up to {PayloadMax} B, "
                + $"snapshots every {SnapshotLogBytes} B, {TrailingEntries} trailing entries, late turns "
                + $"{LateTurns}‰ up to {LateMax.TotalMilliseconds} ms, slow applies {SlowApplies}‰ up to "
                + $"{SlowApplyMax.TotalMilliseconds} ms, snapshot writes up to {SnapshotTimeMax.TotalMilliseconds} "
                + $"ms, faults every {FaultPause.TotalMilliseconds} ms, calls every {CallPause.TotalMilliseconds} "
                + $"ms, {OutstandingMax} concurrent calls, wall clock offset up to {WallErrorMax}, session lifetime "
                + $"{SessionLifetime}, state comparisons every {CompareInterval.TotalMilliseconds} ms, state "
                + $"{(IsStateStored ? "on disk" : "in memory")}{(HasGroups ? ", multiple groups" : "")}"
                + $"{(Effects is null ? "" : $", {Effects}")}"
                + $"{(HasRot ? ", one disk corrupted" : "")}"
                + $"{(Rollouts.HasPriorities ? ", leader priorities" : "")}"
                + $"{(Rollouts.HasVersions ? ", rolling upgrade" : "")}"
                + $"{(Gathers ? ", inline work" : "")}, receive limit {ReceivedBytesMax >> 10} KiB, clock drift up "
                + $"to {DriftMax / 1000.0}‰, fsync up to {FlushTimeMax.TotalMilliseconds} ms, join timeout "
                + $"{JoinTimeout.TotalSeconds} s, latency up to {Network.LatencyMax.TotalMilliseconds} ms, delayed "
                + $"chunks {Network.SlowPerMille}‰ up to {Network.SlowMax.TotalMilliseconds} ms, split chunks "
                + $"{Network.SplitPerMille}‰; {DescribeFaultWeights()}"
        );

    private string DescribeFaultWeights() =>
        string.Join(' ', Kinds.Where(kind => _weights[(int)kind] > 0).Select(kind => $"{kind} {_weights[(int)kind]}"));
}
