using System.Globalization;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>The options of one seed's world, chosen once and printed in the report.</summary>
internal sealed class NodeWorldOptions
{
    // Faults of stored states are drawn separately (NodeWorld.DrawStateFault).
    private static readonly NodeFault[] Kinds =
    [
        .. Enum.GetValues<NodeFault>().Where(static kind => kind < NodeFault.StateError),
    ];

    // The lowest limit is less than one group's cache of old entries. In production, that would take a thousand groups.
    private static readonly long[] LowReceiveLimits = [64 << 10, 3 << 20, 4 << 20];

    private readonly int[] _weights = new int[Kinds.Length];

    internal NodeWorldOptions(SeededRandom random)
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

        IsStateStored = random.Chance(400);

        // The fault atlas. Only one disk is corrupted, and everything committed must also be on another: there are at
        // least three full members, none leaves, and no witness joins, since a witness acknowledges data that it
        // doesn't store.
        HasRot = Nodes >= 3 && random.Chance(150);
        if (HasRot)
        {
            Leave(NodeFault.Remove, NodeFault.Replace, NodeFault.Demote, NodeFault.Turnover);
        }
        else
        {
            Leave(NodeFault.Rot);
        }

        // A removed node is removed from the first group only and then shut down, so the other groups would lose their
        // voters.
        HasGroups = random.Chance(350);
        Gathers = random.Chance(500);
        ReceivedBytesMax = random.Chance(500) ? LowReceiveLimits[random.Next(0, 2)] : 256 << 20;
        Leave(
            HasGroups
                ? [NodeFault.Remove, NodeFault.Replace, NodeFault.Turnover]
                : [NodeFault.CreateGroup, NodeFault.DeleteGroup]
        );

        void Leave(params ReadOnlySpan<NodeFault> kinds)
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

    internal long SegmentBytes { get; }

    internal int LogCacheBytes { get; }

    internal int CommandBytesMax { get; }

    /// <summary>The maximum padding of a command after its name, in bytes.</summary>
    internal int PayloadMax { get; }

    internal long SnapshotLogBytes { get; }

    internal ulong TrailingEntries { get; }

    /// <summary>The number of a node's turns per thousand that are delayed, by up to <see cref="LateMax"/>.</summary>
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

    /// <summary>Whether state machines keep their state on their own disk.</summary>
    internal bool IsStateStored { get; }

    /// <summary>Whether additional groups are created and written to.</summary>
    internal bool HasGroups { get; }

    /// <summary>Whether one machine's disk gets corrupted.</summary>
    internal bool HasRot { get; }

    /// <summary>Whether a node's threads run the work that they trigger inline.</summary>
    internal bool Gathers { get; }

    /// <summary>The limit on received entries, in bytes, above which a node drops incoming data.</summary>
    internal long ReceivedBytesMax { get; }

    /// <summary>
    /// The maximum drift of monotonic clocks from simulated time, in parts per million. It is less than the drift that
    /// nodes are configured to tolerate.
    /// </summary>
    internal int DriftMax { get; }

    /// <summary>The maximum duration of a flush or read while no disk is stalled.</summary>
    internal TimeSpan FlushTimeMax { get; }

    /// <summary>The time after which a starting node gives up trying to join.</summary>
    internal TimeSpan JoinTimeout { get; }

    internal SimulatedNetworkOptions Network { get; }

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
            $"{Nodes} nodes, {Clients} clients, T {ElectionTimeout.TotalMilliseconds} ms, segments {SegmentBytes >> 10} KiB, cache {LogCacheBytes >> 10} KiB, payloads to {PayloadMax} B, snapshots at {SnapshotLogBytes} B, trailing {TrailingEntries}, late turns {LateTurns}‰ to {LateMax.TotalMilliseconds} ms, slow applies {SlowApplies}‰ to {SlowApplyMax.TotalMilliseconds} ms, snapshots in {SnapshotTimeMax.TotalMilliseconds} ms, faults each {FaultPause.TotalMilliseconds} ms, calls each {CallPause.TotalMilliseconds} ms, {OutstandingMax} at once, walls off by {WallErrorMax}, sessions {SessionLifetime}, comparisons each {CompareInterval.TotalMilliseconds} ms, states {(IsStateStored ? "on disks" : "in memory")}{(HasGroups ? ", more groups" : "")}{(HasRot ? ", one disk rots" : "")}{(Gathers ? ", threads gather" : "")}, {ReceivedBytesMax >> 10} KiB received, clocks off by {DriftMax / 1000.0}‰, flushes to {FlushTimeMax.TotalMilliseconds} ms, joins in {JoinTimeout.TotalSeconds} s, latency to {Network.LatencyMax.TotalMilliseconds} ms, slow {Network.SlowPerMille}‰ to {Network.SlowMax.TotalMilliseconds} ms, split {Network.SplitPerMille}‰; {string.Join(' ', Kinds.Where(kind => _weights[(int)kind] > 0).Select(kind => $"{kind} {_weights[(int)kind]}"))}"
        );
}
