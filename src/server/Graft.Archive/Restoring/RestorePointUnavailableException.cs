using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Thrown when a restore point is unavailable.</summary>
/// <param name="histories">The histories with alternative restore points, newest epoch first. May be empty.</param>
/// <param name="result">The reason why the restore point is unavailable.</param>
/// <param name="cause">The error for the last object that was skipped as unreadable, if any.</param>
internal sealed class RestorePointUnavailableException(
    IReadOnlyList<GroupHistory> histories,
    RestorePlanResult result,
    Exception? cause
) : Exception($"The restore point {Describe(result.Obstacle)}. {cause?.Message}".TrimEnd(), cause)
{
    internal IReadOnlyList<GroupHistory> Histories => histories;

    internal RestorePlanResult Answer => result;

    /// <summary>
    /// Whether the archive has or had newer writes than its latest restore point, and those are needed.
    /// </summary>
    internal bool IsEndLost { get; init; }

    /// <summary>For <see cref="RestoreObstacle.Recovery"/>, the epochs that the user can choose from.</summary>
    internal IReadOnlyList<EpochPeriod> Epochs { get; init; } = [];

    /// <summary>The epoch of <see cref="Earlier"/>.</summary>
    internal Epoch? EarlierEpoch =>
        Earlier is { } entry ? histories.First(each => each.Restorable.Any(range => range.Last == entry)).Epoch : null;

    /// <summary>The nearest earlier restore point, if any.</summary>
    internal LogIndex? Earlier =>
        result.Obstacle == RestoreObstacle.TooOld
            ? null
            : histories
                .SelectMany(static history => history.Restorable)
                .Where(range => result.Missing is not { } gap || range.Last < gap.Entries.First)
                .Max(static range => (LogIndex?)range.Last);

    /// <summary>The first log object after the entries that the archive lacks, if any.</summary>
    internal ObjectName? Following =>
        result.Missing is { Lacking: [var gap, ..] }
            ? histories
                .SelectMany(static each => each.Pieces)
                .FirstOrDefault(each => each.First == gap.Last.Next)
                ?.Object
            : null;

    private static string Describe(RestoreObstacle obstacle) =>
        obstacle switch
        {
            RestoreObstacle.TooOld => "is older than the oldest one in the archive",
            RestoreObstacle.NotYet => "is newer than the latest one in the archive",
            RestoreObstacle.Recovery => "is unknown or ambiguous because of a recovery from quorum loss",
            _ => "needs entries or a base snapshot that the archive lacks",
        };
}
