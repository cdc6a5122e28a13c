using Graft.Consensus;

namespace Graft.Archive;

/// <summary>One group's objects in an archive, including those that can't be used.</summary>
/// <param name="Histories">The group's histories, newest epoch first.</param>
/// <param name="UnreadableTails">The errors for tails whose contents are unknown.</param>
/// <param name="Unfinished">Base snapshots with missing parts.</param>
internal sealed record GroupListing(
    IReadOnlyList<GroupHistory> Histories,
    IReadOnlyList<ArchiveException> UnreadableTails,
    IReadOnlyList<BaseName> Unfinished
)
{
    /// <summary>The remedy for an object that makes the archive appear to have lost writes.</summary>
    internal const string StrayAdvice = "If this cluster didn't write that object, move the object out of the archive.";

    /// <summary>
    /// The number of segments that a leader uploads in parallel, and that can thus arrive in any order.
    /// </summary>
    internal const int UploadsAtOnce = 4;

    /// <summary>The group's heartbeats, listed no later than the other objects.</summary>
    internal IReadOnlyList<HeartbeatName> Heartbeats { get; init; } = [];

    /// <summary>The newest restore point of the newest epoch, or null if there is none.</summary>
    private LogIndex? LastRestorable => Histories is [{ Restorable: [.., var range] }, ..] ? range.Last : null;

    /// <summary>Selects a group's objects from an inventory.</summary>
    internal static GroupListing Of(Inventory found, GroupId group) =>
        new(
            [.. found.Histories.Where(each => each.Group == group).OrderByDescending(static each => each.Epoch.Value)],
            found.Damaged,
            [.. found.Unfinished.Where(each => each.Group == group)]
        )
        {
            Heartbeats = [.. found.Heartbeats.Where(each => each.Group == group)],
        };

    /// <summary>Omits the objects of all other epochs.</summary>
    internal GroupListing Only(Epoch epoch) =>
        new(
            [.. Histories.Where(each => each.Epoch == epoch)],
            UnreadableTails,
            [.. Unfinished.Where(each => each.Epoch == epoch)]
        )
        {
            Heartbeats = [.. Heartbeats.Where(each => each.Epoch == epoch)],
        };

    /// <summary>Whether the newest point lacks an object whose upload may still be in progress.</summary>
    internal bool MayAwaitUpload(DateTimeOffset now) =>
        LastRestorable is { } last
        && (last < Histories[0].Known?.Last || FindLaterWrites(now) is { Error: ArchiveError.NotFound });

    /// <summary>
    /// Returns the first entry of a gap in the log that a running leader may be about to fill: a gap before the last
    /// few segments, or before a base snapshot that has overtaken the log. Null if there is none.
    /// </summary>
    internal LogIndex? FindOpenGap()
    {
        if (Histories is not [{ Restorable: [var oldest, ..], Known: { } known } newest, ..])
        {
            return null;
        }

        // A snapshot can end with entries other than writes, which are archived only together with the next write.
        bool isOvertaken = newest.Time > newest.Pieces.Max(static each => (DateTimeOffset?)each.Time);
        return new IndexRange(oldest.First.Next, known.Last)
            .Without(newest.Logged)
            .Where(gap =>
                newest.Pieces.Count(each => each.First > gap.Last) is var later
                && later < UploadsAtOnce
                && (later > 0 || isOvertaken)
            )
            .Min(static gap => (LogIndex?)gap.First);
    }

    /// <summary>
    /// Omits the objects after the first range of restore points that reaches everything that an earlier listing
    /// refers to. Such objects were uploaded after the earlier listing.
    /// </summary>
    internal GroupListing WithoutUploadsAfter(GroupListing earlier)
    {
        IEnumerable<LogIndex?> claimed =
        [
            .. earlier.Histories.Take(1).Select(static each => each.Known?.Last),
            .. earlier.Histories.SelectMany(static each => each.Skips).Select(static each => each.Index.Next),
            .. earlier.Unfinished.Select(static each => each.Last.Index),
            .. earlier.Heartbeats.Select(static each => each.Index),
        ];
        LogIndex? end = claimed.Max();
        if (
            Histories is not [var newest, ..]
            || newest.Restorable.Where(range => !(range.Last < end)).Min(static range => (LogIndex?)range.Last)
                is not { } last
        )
        {
            return this;
        }

        var rest = new GroupHistory(
            newest.Group,
            newest.Epoch,
            newest.Pieces.Where(each => each.Last <= last),
            newest.AllBases.Where(each => each.Last <= last),
            [.. newest.Skips.Where(each => each.Index <= last)]
        );
        return new(
            [rest, .. Histories.Skip(1)],
            UnreadableTails,
            [.. Unfinished.Where(each => each.Last.Index <= last)]
        )
        {
            Heartbeats = [.. Heartbeats.Where(each => each.Index <= last)],
        };
    }

    /// <summary>Looks for evidence of writes after the last entry in <see cref="Histories"/>.</summary>
    /// <param name="now">The current time. Later timestamps come from a wrong clock and prove nothing.</param>
    /// <returns>The error for an unusable object that has or implies such writes, or null if there is none.</returns>
    internal ArchiveException? FindLaterWrites(DateTimeOffset now)
    {
        GroupHistory? newest = Histories is [var first, ..] ? first : null;
        if (UnreadableTails.FirstOrDefault(tail => !IsSuperseded(tail, newest, now)) is { } unreadable)
        {
            return unreadable;
        }

        if (newest?.Skips.FirstOrDefault(skip => !(skip.Index < newest.Known?.Last)) is { } marker)
        {
            return new(ArchiveError.NotFound, $"{marker} announces a later entry, which is missing. {StrayAdvice}");
        }

        if (
            Heartbeats.LastOrDefault(each =>
                newest?.Known is not { } known
                || each.Epoch.Value > newest.Epoch.Value
                || (each.Epoch == newest.Epoch && each.Index > known.Last)
            ) is
            { } heartbeat
        )
        {
            return new(
                ArchiveError.NotFound,
                $"{heartbeat} shows that the log was uploaded up to entry {heartbeat.Index.Value}, but that entry "
                    + $"is missing. {StrayAdvice}"
            );
        }

        // A snapshot can end with entries other than writes, which are archived only together with the next write.
        BaseName? partial = Unfinished.FirstOrDefault(each =>
            newest?.Known is not { } known
            || each.Epoch.Value > newest.Epoch.Value
            || (each.Epoch == newest.Epoch && each.Last.Index > known.Last && each.Time != newest.Time)
        );
        return partial is null
            ? null
            : new(
                ArchiveError.NotFound,
                $"The base snapshot {partial}-* at entry {partial.Last.Index.Value} is newer than the archived log, "
                    + $"but some of its parts are missing. {StrayAdvice}"
            );
    }

    // Returns whether an object created after the unreadable tail shows that the last known entry is the newest.
    private bool IsSuperseded(ArchiveException unreadable, GroupHistory? history, DateTimeOffset now)
    {
        if (history?.Known is not { } known || ObjectName.Parse(unreadable.Object ?? "") is not TailName tail)
        {
            return false;
        }

        return history.Bases.Any(each => each.Last == known.Last && IsLater(each.Name.Time, ClockCheck.Tolerance))
            || Heartbeats.Any(each =>
                each.Epoch == history.Epoch && each.Index <= known.Last && IsLater(each.Time, ClockCheck.Tolerance)
            )
            || history.Pieces.Any(piece =>
                piece.Last == known.Last
                && (
                    piece.Object is TailName other
                        ? IsLater(other.Time, MarginFor(other))
                        : IsLater(piece.Time, ClockCheck.Tolerance)
                )
            );

        bool IsLater(DateTimeOffset time, TimeSpan margin) =>
            time - tail.Time > margin && !ClockCheck.IsFuture(time, now);

        // Two nodes' clocks may differ. A change of key requires a restart, which takes longer than that difference.
        TimeSpan MarginFor(TailName other) =>
            other.Node == tail.Node || unreadable.Error == ArchiveError.WrongKey ? TimeSpan.Zero : ClockCheck.Tolerance;
    }
}
