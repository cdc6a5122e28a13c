namespace Graft.Archive;

/// <summary>A range of unavailable restore points: the states after each entry in the range.</summary>
/// <param name="Entries">The range.</param>
/// <param name="Lacking">
/// The entries that the archive lacks. If empty, only an earlier base snapshot is missing: either the range predates
/// the oldest retained base snapshot, or the first base snapshot hasn't been uploaded yet.
/// </param>
/// <param name="After">The time of the last known entry before the range, if any.</param>
/// <param name="Before">An upper bound on the time at which the range ended, if known.</param>
internal sealed record MissingRestorePoints(
    IndexRange Entries,
    IReadOnlyList<IndexRange> Lacking,
    DateTimeOffset? After,
    DateTimeOffset? Before
);
