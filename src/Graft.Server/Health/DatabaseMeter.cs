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
        _meter.CreateObservableGauge(
            "graft.memory.budget",
            () => machine.Memory?.Shares.Total ?? 0,
            "By",
            "The node's memory budget, or 0 if it has none."
        );
        _meter.CreateObservableGauge(
            "graft.memory.sqlite",
            () => machine.Memory?.Used ?? 0,
            "By",
            "Memory that SQLite has allocated from the budget, including caches."
        );
        _meter.CreateObservableCounter(
            "graft.memory.refusals",
            () => machine.Memory?.Refusals ?? 0,
            description: "Statements and requests that failed because the memory budget had no room."
        );
    }

    public void Dispose() => _meter.Dispose();
}
