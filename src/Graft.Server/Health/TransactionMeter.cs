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

    internal TransactionMeter(NodeId node, ISqlDatabase database)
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
        Counter("graft.transactions.committed", "Transactions that were committed.", static counts =>
            [new Measurement<long>(counts.Committed)]
        );
        Counter("graft.transactions.expired", "Transactions that timed out and were rolled back.", static counts =>
            [new Measurement<long>(counts.Expired)]
        );
        Counter("graft.transactions.conflicts", "Transactions that failed with a conflict, by table.", static counts =>
            counts.ConflictsByTable.Select(static table => new Measurement<long>(
                table.Value,
                new KeyValuePair<string, object?>("graft.table", table.Key)
            ))
        );
        if (database.Machine is { } machine)
        {
            ActivityHealth.AddTo(_meter, machine.Activity);
            AddWriteLock(() => machine.Transactions.WriteLock?.Status ?? default);
        }

        void Gauge(string name, string unit, string description, Func<TransactionCounts, double> value) =>
            _meter.CreateObservableGauge<double>(
                name,
                () =>
                    database.SharedTransactions is { } counts
                        ? [new Measurement<double>(value(counts))]
                        : Array.Empty<Measurement<double>>(),
                unit,
                description
            );

        void Counter(string name, string description, Func<TransactionCounts, IEnumerable<Measurement<long>>> values) =>
            _meter.CreateObservableCounter<long>(
                name,
                () => database.SharedTransactions is { } counts ? values(counts) : [],
                "{transaction}",
                description
            );
    }

    public void Dispose() => _meter.Dispose();

    private void AddWriteLock(Func<WriteLockStatus> status)
    {
        _meter.CreateObservableGauge(
            "graft.write_lock.held",
            () => status().HeldFor.TotalSeconds,
            "s",
            "Time since the current holder got the write lock; 0 if it is free."
        );
        _meter.CreateObservableGauge(
            "graft.write_lock.waiters",
            () => (long)status().Waiters,
            "{transaction}",
            "Transactions on all nodes that wait for the write lock."
        );
        _meter.CreateObservableGauge(
            "graft.write_lock.waiting_writes",
            () => (long)status().HeldWrites,
            "{request}",
            "Ordinary writes that wait for the write lock's holder."
        );
        _meter.CreateObservableCounter(
            "graft.write_lock.grants",
            () => status().Grants,
            "{transaction}",
            "Times that this node has granted the write lock as the leader."
        );
        _meter.CreateObservableCounter(
            "graft.write_lock.yields",
            () => status().Yields,
            "{transaction}",
            "Idle transactions that lost the write lock because they kept other writers waiting too long."
        );
    }
}
