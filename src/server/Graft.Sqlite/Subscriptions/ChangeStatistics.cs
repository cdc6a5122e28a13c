namespace Graft.Sqlite;

/// <summary>The retained row changes and the subscribers on one node.</summary>
/// <param name="OldestPosition">The lowest position that a stream can start after.</param>
/// <param name="NewestPosition">The position of the last transaction.</param>
/// <param name="Bytes">The size of the retained changes.</param>
/// <param name="OldestTime">The time of the oldest retained change; null if there is none.</param>
/// <param name="Waiting">The number of subscribers that are waiting for a change.</param>
/// <param name="Copies">The number of copies of rows that are being sent.</param>
internal sealed record ChangeStatistics(
    long OldestPosition,
    long NewestPosition,
    long Bytes,
    DateTimeOffset? OldestTime,
    int Waiting,
    int Copies
)
{
    /// <summary>Whether a stream from a position before <see cref="OldestPosition"/> starts with a reset.</summary>
    internal bool StartsWithReset { get; init; }
}
