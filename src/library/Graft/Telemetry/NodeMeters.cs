using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A node's metrics. docs/reference/metrics.md lists every instrument, and a test keeps the two in sync.
/// </summary>
/// <remarks>
/// Each node has one meter, tagged with the node ID. No clock is read just for an instrument that has no listener.
/// Listener callbacks run inline, including within a group's actor, and must return quickly.
/// </remarks>
internal sealed class NodeMeters : IDisposable
{
    internal const string MeterName = "graft";

    // Buckets in seconds, from an fsync on fast storage to an election on a slow network.
    internal static readonly InstrumentAdvice<double> Latency = new()
    {
        HistogramBucketBoundaries =
        [
            0.0001,
            0.00025,
            0.0005,
            0.001,
            0.0025,
            0.005,
            0.01,
            0.025,
            0.05,
            0.1,
            0.25,
            0.5,
            1,
            2.5,
            5,
            10,
        ],
    };

    private static readonly InstrumentAdvice<long> Count = new()
    {
        HistogramBucketBoundaries = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000],
    };

    private static readonly InstrumentAdvice<long> Size = new()
    {
        HistogramBucketBoundaries =
        [
            1 << 10,
            4 << 10,
            16 << 10,
            64 << 10,
            256 << 10,
            1 << 20,
            4 << 20,
            16 << 20,
            64 << 20,
        ],
    };

    private readonly Meter _meter;

    internal NodeMeters(NodeId node, IMeterFactory? factory = null)
    {
        var options = new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] };
        _meter = factory?.Create(options) ?? new Meter(options);
        Health = new HealthGauges(_meter, node);
        WriteDuration = Durations(
            "graft.write.duration",
            "Write latency from the call to the outcome, on the node that received the request."
        );
        QueueDuration = Durations(
            "graft.write.queue.duration",
            "Time that a write waits on the leader before being appended to the log."
        );
        CommitDuration = Durations(
            "graft.write.commit.duration",
            "Time from appending a write to the log until a quorum has persisted it, on the leader."
        );
        Overloads = _meter.CreateCounter<long>(
            "graft.write.overloads",
            "{write}",
            "Number of writes rejected because the write queue was full."
        );
        ReadDuration = Durations("graft.read.duration", "Read latency from the call to the result or error.");
        ApplyDuration = Durations(
            "graft.apply.duration",
            "Time that the state machine takes to apply one batch of entries."
        );
        ApplyEntries = _meter.CreateHistogram(
            "graft.apply.entries",
            "{entry}",
            "Number of entries in one batch applied to the state machine.",
            tags: null,
            Count
        );
        FlushDuration = Durations(
            "graft.log.flush.duration",
            "Time to write one batch to the log, including the fsync."
        );
        FlushBytes = _meter.CreateHistogram(
            "graft.log.flush.size",
            "By",
            "Bytes written to the log per fsync.",
            tags: null,
            Size
        );
        FlushWrites = _meter.CreateHistogram(
            "graft.log.flush.writes",
            "{write}",
            "Number of log write requests combined into one fsync.",
            tags: null,
            Count
        );
        FlushEntries = _meter.CreateHistogram(
            "graft.log.flush.entries",
            "{entry}",
            "Number of log entries per fsync.",
            tags: null,
            Count
        );
        PauseDuration = Durations("graft.pause.duration", "Length of each pause of the process of 200 ms or more.");
        Elections = _meter.CreateCounter<long>(
            "graft.elections",
            "{election}",
            "Number of elections in which this node was a candidate."
        );
        LeaderChanges = _meter.CreateCounter<long>(
            "graft.leader.changes",
            "{change}",
            "Number of leader changes seen by this node, including when it became the leader."
        );
        SnapshotsTaken = _meter.CreateCounter<long>(
            "graft.snapshots.taken",
            "{snapshot}",
            "Number of snapshots created by this node."
        );
        SnapshotsInstalled = _meter.CreateCounter<long>(
            "graft.snapshots.installed",
            "{snapshot}",
            "Number of snapshots that this node has installed from other nodes."
        );
    }

    internal Meter Meter => _meter;

    internal HealthGauges Health { get; }

    internal Histogram<double> WriteDuration { get; }

    internal Histogram<double> QueueDuration { get; }

    internal Histogram<double> CommitDuration { get; }

    internal Counter<long> Overloads { get; }

    internal Histogram<double> ReadDuration { get; }

    internal Histogram<double> ApplyDuration { get; }

    internal Histogram<long> ApplyEntries { get; }

    internal Histogram<double> FlushDuration { get; }

    internal Histogram<long> FlushBytes { get; }

    internal Histogram<long> FlushWrites { get; }

    internal Histogram<long> FlushEntries { get; }

    internal Histogram<double> PauseDuration { get; }

    internal Counter<long> Elections { get; }

    internal Counter<long> LeaderChanges { get; }

    internal Counter<long> SnapshotsTaken { get; }

    internal Counter<long> SnapshotsInstalled { get; }

    /// <summary>Returns the status of the link to a node. Null while the node has no network.</summary>
    internal Func<NodeId, LinkStatus?>? LinkOf { get; set; }

    /// <summary>Returns the remaining validity of the node's certificate, or null if there is none.</summary>
    internal Func<TimeSpan?>? CertificateTime { get; set; }

    /// <summary>Returns the node's leader priority, and whether the node is waiting to take over a group.</summary>
    internal Func<GroupId, (int Priority, bool IsWaiting)>? PriorityOf { get; set; }

    public void Dispose() => _meter.Dispose();

    private Histogram<double> Durations(string name, string description) =>
        _meter.CreateHistogram(name, "s", description, tags: null, Latency);

    internal void Flushed(FlushReport flush)
    {
        FlushDuration.RecordSafely(flush.Elapsed.TotalSeconds);
        FlushBytes.RecordSafely(flush.Bytes);
        FlushWrites.RecordSafely(flush.Writes);
        FlushEntries.RecordSafely(flush.Entries);
    }
}
