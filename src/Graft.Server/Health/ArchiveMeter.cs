using System.Diagnostics.Metrics;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>The archive's metrics, if an archive is configured. They are listed in docs/reference/metrics.md.</summary>
internal sealed class ArchiveMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;

    internal ArchiveMeter(NodeId node, NodeArchive archive)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] });
        _meter.CreateObservableGauge(
            "graft.archive.delay",
            () => archive.Health.Behind.TotalSeconds,
            "s",
            "Archive lag: the age of the oldest write that this node has yet to archive."
        );
        _meter.CreateObservableGauge(
            "graft.archive.failing",
            () => archive.Health.Trouble.Length > 0 ? 1 : 0,
            description: "1 if this node has been unable to use the archive for a minute or longer, else 0."
        );
    }

    public void Dispose() => _meter.Dispose();
}
