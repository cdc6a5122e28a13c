using Graft.Archive;

namespace Graft.Cli;

/// <summary>A contiguous range of restore points that are either all restorable or all missing.</summary>
/// <param name="Entries">The last log entry of each restore point.</param>
/// <param name="IsThere">Whether the range can be restored.</param>
/// <param name="Since">The time of the first restore point, or null if unknown.</param>
/// <param name="Until">The time of the last restore point, or null if unknown.</param>
internal sealed record RestorePointRange(IndexRange Entries, bool IsThere, DateTimeOffset? Since, DateTimeOffset? Until)
{
    /// <summary>Returns the restorable and missing ranges of a group, in log order.</summary>
    internal static async Task<IReadOnlyList<RestorePointRange>> ReadAsync(
        OpenArchive archive,
        GroupHistory history,
        EpochTimeline timeline,
        CancellationToken cancellation
    )
    {
        var all = new List<RestorePointRange>();
        foreach (IndexRange range in history.Restorable)
        {
            all.Add(
                new(
                    range,
                    IsThere: true,
                    timeline.Clamp(history.Epoch, await FindFirstAsync(archive, history, range, cancellation)),
                    timeline.Clamp(history.Epoch, TimesIn(history, range).Max())
                )
            );
        }

        all.AddRange(
            history.Missing.Select(static gap => new RestorePointRange(
                gap.Entries,
                IsThere: false,
                Known(gap.After),
                Known(gap.Before)
            ))
        );
        return [.. all.OrderBy(static moments => moments.Entries.First)];
    }

    // Returns the time of the range's first restore point. If the range starts at a base snapshot, the time is in the
    // snapshot's name. Otherwise, read the time from the first log entry that has one.
    private static async Task<DateTimeOffset?> FindFirstAsync(
        OpenArchive archive,
        GroupHistory history,
        IndexRange range,
        CancellationToken cancellation
    )
    {
        if (history.Bases.FirstOrDefault(each => each.Last == range.First) is { } begin)
        {
            return begin.Name.Time;
        }

        if (history.Pieces.FirstOrDefault(piece => piece.First == range.First) is not { } first)
        {
            return null;
        }

        try
        {
            using LogObject log = await LogObject.OpenAsync(
                archive.Store,
                first.Object.ToString(),
                archive.Keys,
                cancellation
            );
            while (await log.ReadAsync(cancellation) is { } entry)
            {
                if (log.Run.Group == history.Group && EntryText.TimeOf(entry.Kind, entry.Payload) is { } time)
                {
                    return time;
                }
            }
        }
        catch (ArchiveException exception) when (exception.IsOfObject)
        {
            // Fall back to the listed time, which is the segment's latest timestamp.
        }

        return Known(first.Time);
    }

    private static IEnumerable<DateTimeOffset?> TimesIn(GroupHistory history, IndexRange range) =>
        history
            .Pieces.Where(piece => piece.First <= range.Last && piece.Last >= range.First)
            .Select(static piece => Known(piece.Time))
            .Concat(
                history.Bases.Where(each => range.Contains(each.Last)).Select(static each => Known(each.Name.Time))
            );

    // Year 1 marks entries without a timestamp.
    private static DateTimeOffset? Known(DateTimeOffset? time) => time is { Year: > 1 } ? time : null;
}
