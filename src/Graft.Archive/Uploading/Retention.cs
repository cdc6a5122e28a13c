using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Decides which objects have expired.</summary>
internal static class Retention
{
    /// <summary>Finds the objects that aren't needed for any restore point since a given time.</summary>
    /// <remarks>
    /// The last base snapshot before that time is kept, along with all later objects. If there is no such snapshot,
    /// nothing expires, because a retained restore point may need the oldest object.
    /// </remarks>
    /// <param name="histories">All of a group's histories.</param>
    /// <param name="epoch">The cluster's epoch.</param>
    /// <param name="since">The oldest restore point to retain.</param>
    /// <returns>The object names, in deletion order.</returns>
    internal static IReadOnlyList<string> FindOld(
        IReadOnlyList<GroupHistory> histories,
        Epoch epoch,
        DateTimeOffset since
    )
    {
        if (
            histories.FirstOrDefault(each => each.Epoch == epoch) is not { } current
            || FindFirst(current, since) is not { } first
        )
        {
            return [];
        }

        // An epoch from before a recovery expires as a whole, once even the newest entry is too old.
        GroupHistory[] earlier = [.. histories.Where(each => each.Epoch.Number < epoch.Number && each.Time < since)];
        return
        [
            .. earlier
                .SelectMany(static each => each.Bases)
                .Concat(current.Bases.Where(each => each.Last < first.Last))
                .SelectMany(NamesOf),
            .. earlier
                .SelectMany(static each => each.Pieces)
                .Concat(current.Pieces.Where(piece => piece.Last <= first.Last))
                .Select(static piece => piece.Object.ToString()),
        ];
    }

    // Finds the oldest base snapshot to keep. A base snapshot that includes an entry that was later skipped is
    // unusable, so the previous one must be kept.
    private static ArchivedBase? FindFirst(GroupHistory history, DateTimeOffset since)
    {
        ArchivedBase? first = null;
        LogIndex before = default;
        foreach (ArchivedBase each in history.Bases.Where(each => each.Name.Time <= since))
        {
            if (!history.Skips.Any(skip => skip.Index > before && skip.Index <= each.Last))
            {
                first = each;
            }

            before = each.Last;
        }

        return first;
    }

    // Returns the last part first. That part marks a base snapshot as complete, so it must be deleted first.
    private static IEnumerable<string> NamesOf(ArchivedBase old) =>
        Enumerable
            .Range(0, old.Parts)
            .Reverse()
            .Select(number =>
                new BasePartName(old.Name, number, number == old.Parts - 1 ? old.FileBytes : null).ToString()
            );
}
