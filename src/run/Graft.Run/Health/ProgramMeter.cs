using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>The metrics of the application on this machine. They are listed in docs/reference/metrics.md.</summary>
internal sealed class ProgramMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;
    private readonly Histogram<double> _responseWait;
    private readonly Histogram<double> _syncWait;
    private long _responseFailures;
    private long _syncFailures;

    /// <param name="node">This node.</param>
    /// <param name="read">Returns the application's part of this node's health report.</param>
    /// <param name="tree">Returns this node's replica, or null if the node replicates no directories.</param>
    internal ProgramMeter(NodeId node, Func<NodeVitals> read, Func<ITreeReader?> tree)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] });
        ObserveVitals(read);
        ObserveTrash(tree);
        _responseWait = _meter.CreateHistogram(
            "graft.program.response.wait.duration",
            "s",
            "Total time that a response to a request such as POST waited for the replication of files.",
            tags: null,
            NodeMeters.Latency
        );
        _meter.CreateObservableCounter(
            "graft.program.response.failures",
            () => Volatile.Read(ref _responseFailures),
            description: "Responses that were discarded because the application's files could not be replicated."
        );
        _syncWait = _meter.CreateHistogram(
            "graft.program.sync.wait.duration",
            "s",
            "Time that a call such as fsync waited for the replication of files.",
            tags: null,
            NodeMeters.Latency
        );
        _meter.CreateObservableCounter(
            "graft.program.sync.failures",
            () => Volatile.Read(ref _syncFailures),
            description: "Calls such as fsync whose files could not be replicated."
        );
    }

    public void Dispose() => _meter.Dispose();

    /// <summary>Records a response that has passed the file barrier, or was discarded there.</summary>
    internal void RecordResponse(TimeSpan waited, bool isDiscarded)
    {
        _responseWait.RecordSafely(waited.TotalSeconds);
        if (isDiscarded)
        {
            Interlocked.Increment(ref _responseFailures);
        }
    }

    internal void RecordSync(TimeSpan waited, bool hasFailed)
    {
        _syncWait.RecordSafely(waited.TotalSeconds);
        Interlocked.Add(ref _syncFailures, hasFailed ? 1 : 0);
    }

    private void ObserveVitals(Func<NodeVitals> read)
    {
        _meter.CreateObservableGauge(
            "graft.program.up",
            () => read().ProgramState == ProgramState.Up ? 1 : 0,
            description: "1 if the application is running and healthy on this machine, else 0."
        );
        _meter.CreateObservableGauge(
            "graft.program.maintenance",
            () => read().ProgramState == ProgramState.Maintenance ? 1 : 0,
            description: "1 if this machine has stopped the application for a restore or a command, else 0."
        );
        _meter.CreateObservableCounter(
            "graft.program.restarts",
            () => read().ProgramRestarts ?? 0,
            description: "Failures of the application on this machine, each followed by a restart or a failover."
        );
        _meter.CreateObservableGauge(
            "graft.program.files.pending",
            () => read().ProgramPendingBytes ?? 0,
            "By",
            "The size of the changes to the application's files that aren't replicated yet."
        );
        _meter.CreateObservableGauge(
            "graft.program.files.failing",
            () => read().ProgramFileProblem.Length > 0 ? 1 : 0,
            description: "1 if this machine can't replicate the application's files, else 0."
        );
        _meter.CreateObservableGauge(
            "graft.program.files.set_aside",
            () => read().ProgramUnreplicatedFiles ?? 0,
            description: "Files set aside on this machine because their data may not have been replicated."
        );
    }

    private void ObserveTrash(Func<ITreeReader?> tree)
    {
        _meter.CreateObservableGauge(
            "graft.program.trash.files",
            () => tree()?.TrashSize.Files ?? 0,
            description: "Deleted files that graft restore --deleted can bring back."
        );
        _meter.CreateObservableGauge(
            "graft.program.trash.size",
            () => tree()?.TrashSize.Bytes ?? 0,
            "By",
            "The size of the deleted files that the cluster keeps."
        );
        _meter.CreateObservableGauge(
            "graft.program.trash.reach",
            () => tree() is { } replica ? Trash.FindReachSeconds(replica, TimeProvider.System) ?? 0 : 0,
            "s",
            "The age of the oldest deletion in the trash, or 0 if the trash is empty."
        );
    }
}
