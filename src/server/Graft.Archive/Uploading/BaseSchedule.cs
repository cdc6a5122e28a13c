using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Decides when to upload the next base snapshot.</summary>
internal static class BaseSchedule
{
    // Below this log size no new base snapshot is needed, because the log replays in seconds.
    private const long LogBytesMin = 64 << 20;

    // A new base snapshot is due once the log exceeds this multiple of the last one's size. Replaying the log takes
    // longer than loading a snapshot of the same size.
    private const int LogRatio = 1;

    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(7);

    /// <param name="history">The group's history in the archive, excluding tails. Null if there is none.</param>
    /// <param name="logStart">The entry after which this node's log begins.</param>
    /// <param name="now">The current time.</param>
    internal static BaseSnapshotDue Evaluate(GroupHistory? history, LogIndex logStart, DateTimeOffset now)
    {
        if (history?.Known is not { } known)
        {
            return logStart > default(LogIndex) ? BaseSnapshotDue.Urgent : BaseSnapshotDue.None;
        }

        if (!history.Restorable.Any(range => range.Contains(known.Last)))
        {
            return BaseSnapshotDue.Urgent;
        }

        ArchivedBase? newest = history.Bases.Count > 0 ? history.Bases[^1] : null;
        ArchivedSegment[] since = [.. history.Pieces.Where(segment => newest is null || segment.Last > newest.Last)];
        long bytes = since.Sum(static segment => segment.Bytes);
        DateTimeOffset begin = newest?.Name.Time ?? history.Pieces[0].Time;
        return bytes > Math.Max(LogBytesMin, LogRatio * (newest?.Bytes ?? 0)) || (bytes > 0 && now - begin > AgeMax)
            ? BaseSnapshotDue.Due
            : BaseSnapshotDue.None;
    }
}
