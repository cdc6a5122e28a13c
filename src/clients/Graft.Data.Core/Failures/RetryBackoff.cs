using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Computes the delay before a transaction is retried.</summary>
internal static class RetryBackoff
{
    private const int ConflictPauseMax = 16;
    private const int FirstPause = 20;
    private const int PauseMax = 1000;

    /// <summary>
    /// Returns a jittered retry delay. By the time a conflict is reported, the other transaction has already committed,
    /// so the delay only separates transactions that would collide again. That delay stays short so that an unlucky
    /// transaction is not starved. Other failures, such as a missing leader during an election, need longer delays.
    /// </summary>
    /// <param name="failure">The failure that caused the retry.</param>
    /// <param name="attempt">The number of attempts so far.</param>
    /// <param name="random">The source of jitter.</param>
    internal static TimeSpan PauseAfter(GraftSqlException failure, int attempt, Random random)
    {
        bool isConflict = failure.SqliteExtendedErrorCode == TransactionConflictException.Code;
        double maxMilliseconds = isConflict
            ? Math.Min(2 * attempt, ConflictPauseMax)
            : Math.Min(FirstPause * Math.Pow(2, Math.Min(attempt, 30) - 1), PauseMax);
        double jitter = isConflict ? random.NextDouble() : 0.5 + (random.NextDouble() / 2);
        return TimeSpan.FromMilliseconds(maxMilliseconds * jitter);
    }
}
