using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The metrics of the SQL database. They are listed in docs/reference/metrics.md.</summary>
internal sealed class DatabaseMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;

    internal DatabaseMeter(NodeId node, SqliteStateMachine machine)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] });
        _meter.CreateObservableGauge(
            "graft.database.damaged",
            () => machine.StructuralDamage is null ? 0 : 1,
            description: "1 if this node has found database corruption that affects every node's copy, else 0."
        );
    }

    public void Dispose() => _meter.Dispose();
}
