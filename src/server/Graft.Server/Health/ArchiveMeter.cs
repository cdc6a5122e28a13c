using System.Diagnostics.Metrics;
using Graft.Archive;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>The archive's metrics, if an archive is configured. They are listed in docs/reference/metrics.md.</summary>
internal sealed class ArchiveMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;

    internal ArchiveMeter(NodeId node, NodeArchive archive)
        : this(node, () => archive.Health, () => archive.Restorable, () => archive.ReadBack, () => archive.Repairs) { }

    internal ArchiveMeter(
        NodeId node,
        Func<ArchiveHealth> health,
        Func<RestorableState?> restorable,
        Func<ArchiveReadBack> readBack,
        Func<long> repairs
    )
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] });
        _meter.CreateObservableGauge(
            "graft.archive.delay",
            () => health().Behind.TotalSeconds,
            "s",
            "Archive lag: the age of the oldest write that this node has yet to archive."
        );
        _meter.CreateObservableGauge(
            "graft.archive.failing",
            () => health().Trouble.Length > 0 ? 1 : 0,
            description: "1 if this node can't use the archive or finds that the newest writes can't be "
                + "restored, else 0."
        );
        _meter.CreateObservableGauge(
            "graft.archive.verified",
            () => readBack() >= ArchiveReadBack.Mixed ? 1 : 0,
            description: "1 if this node has read back a restore point that another node uploaded, or is the only "
                + "node with data and has read back its own, else 0."
        );
        _meter.CreateObservableGauge(
            "graft.archive.restorable.lag",
            () => Known(restorable()?.Lag.TotalSeconds),
            "s",
            "The age of the oldest write that this node hasn't verified as restorable."
        );
        _meter.CreateObservableGauge(
            "graft.archive.restorable.since",
            () => Known(restorable()?.Since?.ToUnixTimeSeconds()),
            "s",
            "The start of the unbroken range of restore points, in Unix time."
        );
        _meter.CreateObservableGauge(
            "graft.archive.restorable.until",
            () => Known(restorable()?.Until?.ToUnixTimeSeconds()),
            "s",
            "The newest restore point that this node has verified, in Unix time."
        );
        _meter.CreateObservableCounter(
            "graft.archive.repairs",
            repairs,
            description: "Repairs that this node started because archived objects were lost or corrupt."
        );
    }

    public void Dispose() => _meter.Dispose();

    // Report no value while nothing is verified, because zero would read as no lag.
    private static IEnumerable<Measurement<double>> Known(double? value) => value is { } known ? [new(known)] : [];
}
