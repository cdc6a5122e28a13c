using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The metrics of the SQL databases. They are listed in docs/reference/metrics.md.</summary>
internal sealed class DatabaseMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;

    internal DatabaseMeter(NodeId node, SqliteStateMachine machine, DatabaseSeries series)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] });
        _meter.CreateObservableGauge(
            "graft.database.damaged",
            series.Of(static each => each.StructuralDamage is null ? 0 : 1),
            description: "1 if this node has found database corruption that affects every node's copy, else 0."
        );
        _meter.CreateObservableGauge(
            "graft.database.size",
            series.Of(static each => each.UsedBytes),
            "By",
            "The size of the database's used pages."
        );
        _meter.CreateObservableGauge(
            "graft.database.max_size",
            series.Of(static each => each.State?.MaxBytes ?? 0),
            "By",
            "The database's size limit, or 0 if it has none."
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
