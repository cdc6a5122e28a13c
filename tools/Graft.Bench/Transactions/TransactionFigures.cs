namespace Graft.Bench.Transactions;

/// <summary>The results of one transaction run. Times are in milliseconds.</summary>
/// <param name="PerSecond">Committed transactions per second.</param>
/// <param name="FirstTries">The fraction that committed on the first attempt.</param>
/// <param name="ConflictsPerSecond">Commits rejected because of a conflict, per second.</param>
/// <param name="P50">The median latency of a whole transaction, including retries.</param>
/// <param name="P99">The 99th percentile latency.</param>
/// <param name="Longest">
/// The maximum latency. Clients of a SQLite file don't queue for the lock, so one may starve.
/// </param>
/// <param name="Begin">The median latency of a begin.</param>
/// <param name="Statement">The median latency of a statement.</param>
/// <param name="Commit">The median latency of a commit.</param>
internal sealed record TransactionFigures(
    double PerSecond,
    double FirstTries,
    double ConflictsPerSecond,
    double P50,
    double P99,
    double Longest,
    double Begin,
    double Statement,
    double Commit
)
{
    /// <summary>The CPU time of all nodes per transaction; zero if other clients ran concurrently.</summary>
    public double ProcessorMs { get; init; }
}
