using System.Collections.Concurrent;
using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>The totals of the operations that one system has acknowledged. Thread-safe.</summary>
internal sealed class Ledger
{
    private readonly ConcurrentDictionary<long, bool> _claimed = [];
    private long _inserts;
    private long _increments;
    private long _transfers;
    private long _balance;

    internal long JobsCreated { get; set; }

    internal int JobsClaimed => _claimed.Count;

    /// <summary>The queries that check the tables, and their expected results.</summary>
    internal (string Sql, long Expected)[] Invariants =>
        [
            ("SELECT count(*) FROM events", _inserts),
            ("SELECT sum(n) FROM counters", _increments),
            ("SELECT count(*) FROM history", _transfers),
            ("SELECT sum(balance) FROM accounts", _balance),
            ("SELECT sum(balance) FROM tellers", _balance),
            ("SELECT sum(balance) FROM branches", _balance),
            ("SELECT coalesce(sum(delta), 0) FROM history", _balance),
            ("SELECT count(*) FROM jobs", JobsCreated - JobsClaimed),
            ("SELECT count(*) FROM jobs WHERE state = 1", 0),
        ];

    internal void AddInserts(int count) => Interlocked.Add(ref _inserts, count);

    internal void AddIncrement() => Interlocked.Increment(ref _increments);

    internal void AddTransfer(long delta)
    {
        Interlocked.Increment(ref _transfers);
        Interlocked.Add(ref _balance, delta);
    }

    internal void AddClaim(long job)
    {
        if (!_claimed.TryAdd(job, true))
        {
            throw new BenchmarkFailedException($"Job {job} was claimed twice.");
        }
    }
}
