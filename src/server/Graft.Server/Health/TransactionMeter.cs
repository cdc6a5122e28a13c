using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The metrics of interactive transactions and other running work. They are listed in docs/reference/metrics.md.
/// </summary>
internal sealed class TransactionMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;

    internal TransactionMeter(NodeId node, DatabaseSeries series)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.ToString())] });
        Gauge(
            "graft.transactions.open",
            "{transaction}",
            "Interactive transactions that are open on this node.",
            static counts => counts.Open
        );
        Gauge("graft.transactions.oldest", "s", "Age of the oldest open transaction.", static counts =>
            counts.Oldest.TotalSeconds
        );
        Gauge(
            "graft.transactions.saved.size",
            "By",
            "Bytes of the database that are retained for open transactions.",
            static counts => counts.SavedBytes
        );
        Counter(
            "graft.transactions.committed",
            "Transactions that were committed.",
            series.Of(static machine => machine.OpenTransactions.Committed)
        );
        Counter(
            "graft.transactions.expired",
            "Transactions that timed out and were rolled back.",
            series.Of(static machine => machine.OpenTransactions.Expired)
        );

        // The users of the default database can read the metrics, and must not learn the tables of another.
        Counter(
            "graft.transactions.conflicts",
            "Transactions that failed with a conflict, by table.",
            series.By<long>("graft.table", static machine =>
                (
                    machine.IsNamed
                        ? machine.OpenTransactions.For(static _ => false)
                        : ConflictStatsFilter.ForAllUsers(machine)
                ).ConflictsByTable
            )
        );
        ActivityHealth.AddTo(_meter, series);
        AddWriteLock(series);

        void Gauge(string name, string unit, string description, Func<TransactionCounts, double> value) =>
            _meter.CreateObservableGauge(
                name,
                series.Of(machine => value(machine.OpenTransactions)),
                unit,
                description
            );

        void Counter(string name, string description, Func<IEnumerable<Measurement<long>>> values) =>
            _meter.CreateObservableCounter(name, values, "{transaction}", description);
    }

    public void Dispose() => _meter.Dispose();

    private static WriteLockStatus LockOf(SqliteStateMachine machine) =>
        machine.Transactions.WriteLock?.Status ?? default;

    private void AddWriteLock(DatabaseSeries series)
    {
        _meter.CreateObservableGauge(
            "graft.write_lock.held",
            series.Of(static machine => LockOf(machine).HeldFor.TotalSeconds),
            "s",
            "Time since the current holder got the write lock; 0 if it is free."
        );
        _meter.CreateObservableGauge(
            "graft.write_lock.waiters",
            series.Of(static machine => (long)LockOf(machine).Waiters),
            "{transaction}",
            "Transactions on all nodes that wait for the write lock."
        );
        _meter.CreateObservableGauge(
            "graft.write_lock.waiting_writes",
            series.Of(static machine => (long)LockOf(machine).HeldWrites),
            "{request}",
            "Ordinary writes that wait for the write lock's holder."
        );
        _meter.CreateObservableCounter(
            "graft.write_lock.grants",
            series.Of(static machine => LockOf(machine).Grants),
            "{transaction}",
            "Times that this node has granted the write lock as the leader."
        );
        _meter.CreateObservableCounter(
            "graft.write_lock.yields",
            series.Of(static machine => LockOf(machine).Yields),
            "{transaction}",
            "Idle transactions that lost the write lock because they kept other writers waiting too long."
        );
    }
}
