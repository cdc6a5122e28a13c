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
    /// <summary>The group's heartbeats, listed no later than the other objects.</summary>
    internal IReadOnlyList<HeartbeatName> Heartbeats { get; init; } = [];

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
            return new(ArchiveError.NotFound, $"{marker} announces a later entry, which is missing.");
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
                $"The leader had uploaded the log up to entry {heartbeat.Index.Value}, but that entry is missing."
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
                $"The base snapshot at entry {partial.Last.Index.Value} is newer than the archived log, but some of "
                    + "its parts are missing."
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
