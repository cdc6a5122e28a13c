using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Decides which objects have expired.</summary>
internal static class Retention
{
    // The most that the difference between two consecutive timestamps counts for.
    private static readonly TimeSpan StepMax = TimeSpan.FromDays(1);

    /// <summary>Finds the newest point that is older than the retention period, even if a clock was wrong.</summary>
    /// <remarks>
    /// A clock that jumps ahead is indistinguishable from a long pause between writes. So the age of a point is the sum
    /// of the steps between the timestamps that follow it in the log, and each step counts for at most a day. The
    /// period is extended by the same amount, so a jump of any size expires nothing early.
    /// </remarks>
    /// <returns>The point's time and index, or the minimum values if no point is old enough.</returns>
    internal static (DateTimeOffset Since, LogIndex Through) FindCutoff(
        GroupHistory history,
        DateTimeOffset now,
        TimeSpan retention
    ) =>
        FindCutoff(
            history
                .Pieces.Select(static piece => (piece.Last, piece.Time))
                .Concat(history.Bases.Select(static each => (each.Last, each.Name.Time))),
            now,
            retention
        );

    /// <summary>Applies the same rule to any numbered timestamps.</summary>
    internal static (DateTimeOffset Since, LogIndex Through) FindCutoff(
        IEnumerable<(LogIndex Last, DateTimeOffset Time)> points,
        DateTimeOffset now,
        TimeSpan retention
    )
    {
        TimeSpan age = -StepMax;
        DateTimeOffset later = now;
        foreach (
            (LogIndex last, DateTimeOffset time) in points
                .Where(static each => each.Time.Year > 1)
                .OrderByDescending(static each => each.Last)
        )
        {
            // Timestamps that go back and forth, as with leaders whose clocks differ, count only once.
            if (time < later)
            {
                age += later - time < StepMax ? later - time : StepMax;
                later = time;
            }

            if (age >= retention)
            {
                return (later, last);
            }
        }

        return (DateTimeOffset.MinValue, default);
    }

    /// <summary>Finds the objects that aren't needed for any restore point since a given time.</summary>
    /// <remarks>
    /// The last base snapshot before that time is kept, along with all later objects. If there is no such snapshot,
    /// nothing expires, because a retained restore point may need the oldest object.
    /// </remarks>
    /// <param name="histories">All of a group's histories.</param>
    /// <param name="epoch">The cluster's epoch.</param>
    /// <param name="since">The oldest restore point to retain.</param>
    /// <param name="through">If set, later entries are retained whatever their timestamps are.</param>
    /// <returns>The object names, in deletion order.</returns>
    internal static IReadOnlyList<string> FindOld(
        IReadOnlyList<GroupHistory> histories,
        Epoch epoch,
        DateTimeOffset since,
        LogIndex? through = null
    )
    {
        if (
            histories.FirstOrDefault(each => each.Epoch == epoch) is not { } current
            || FindFirst(current, since, through ?? new(ulong.MaxValue)) is not { } first
        )
        {
            return [];
        }

        // An epoch from before a recovery expires as a whole, once even the newest entry is too old.
        GroupHistory[] earlier = [.. histories.Where(each => each.Epoch.Number < epoch.Number && each.Time < since)];
        return
        [
            .. earlier
                .SelectMany(static each => each.AllBases)
                .Concat(current.AllBases.Where(each => each.Last < first.Last))
                .SelectMany(NamesOf),
            .. earlier
                .SelectMany(static each => each.Pieces)
                .Concat(current.Pieces.Where(piece => piece.Last <= first.Last))
                .Select(static piece => piece.Object.ToString()),
        ];
    }

    // Finds the oldest base snapshot to keep. If a skip command's index is unknown, the first snapshot after the
    // skipped entry may be unusable, so the previous one must be kept.
    private static ArchivedBase? FindFirst(GroupHistory history, DateTimeOffset since, LogIndex through)
    {
        ArchivedBase? first = null;
        LogIndex before = default;
        foreach (ArchivedBase each in history.Bases.Where(each => each.Name.Time <= since && each.Last <= through))
        {
            if (!history.SkipsWithoutCommand.Any(skipped => skipped > before && skipped <= each.Last))
            {
                first = each;
            }

            before = each.Last;
        }

        return first;
    }

    /// <summary>
    /// Returns the names of a base snapshot's parts, last part first. That part marks the snapshot as complete, so it
    /// must be deleted first.
    /// </summary>
    internal static IEnumerable<string> NamesOf(ArchivedBase old) =>
        Enumerable
            .Range(0, old.Parts)
            .Reverse()
            .Select(number =>
                new BasePartName(old.Name, number, number == old.Parts - 1 ? old.FileBytes : null).ToString()
            );
}
