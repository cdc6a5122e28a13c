namespace Graft.Simulation.Nodes;

/// <summary>Creates the options and the simulated environment of a starting node.</summary>
internal sealed class NodeConfigurator(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    WorldMeters meters,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    AlarmHandler alarms
)
{
    private static readonly TimeSpan JoinTime = TimeSpan.FromSeconds(15);

    internal NodeOptions CreateOptions(SimulatedNode node, SimulatedProcess process)
    {
        bool isBootstrapNode = node.Join.Count == 0;
        var nodeOptions = new NodeOptions
        {
            Listen = node.Address,
            Found = isBootstrapNode,
            ForceNew = true,
            ElectionTimeout = options.ElectionTimeout,
            LeaderPriority = options.Rollouts.PriorityOf(node),
            LeaderPriorityDelay = options.PriorityDelay,
            LeaderPriorityPause = options.PriorityPause,
            SegmentBytes = options.SegmentBytes,
            LogCacheBytes = options.LogCacheBytes,
            CommandBytesMax = options.CommandBytesMax,
            SnapshotLogBytes = options.SnapshotLogBytes,
            TrailingEntries = options.TrailingEntries,
            CompareInterval = options.CompareInterval,
            ReceivedBytesMax = options.ReceivedBytesMax,
            JoinAs = node.Kind,
            JoinTimeout = node.Kind == MemberKind.Witness ? JoinTime : options.JoinTimeout,
            Logger = new MarkLogger(log.Mark, log.IsTracing ? line => log.Trace(process.Name, line) : null)
            {
                OnSnapshotFailed = failure => alarms.OnSnapshotFailed(node, failure),
                OnResultsDiffer = alarms.OnResultsDiffer,
            },
            OnAlarm = alarm => alarms.OnAlarm(node, alarm),
        };
        node.Join.ForEach(nodeOptions.Join.Add);
        return nodeOptions;
    }

    internal NodeSeams CreateSeams(SimulatedNode node, SimulatedProcess process) =>
        new()
        {
            Disk = node.Disk,
            Time = process.Time,
            Seed = streams.Seeds.NextUInt64(),
            Network = network.At(node.Name),
            Context = process,
            Meters = meters,
            ActiveGroupsMax = options.IsCrowded ? 1 : null,
            FlushTime = () => DrawFlushTime(node),
            DiskCalls = () => node.Disk.CallCount,
        };

    private TimeSpan DrawFlushTime(SimulatedNode node)
    {
        TimeSpan own =
            phase.IsCalm || options.FlushTimeMax == TimeSpan.Zero
                ? TimeSpan.Zero
                : streams.Acts.Next(TimeSpan.Zero, options.FlushTimeMax);
        var stalled = new TimeSpan(node.StalledUntil - loop.Now);
        return stalled > own ? stalled : own;
    }
}
