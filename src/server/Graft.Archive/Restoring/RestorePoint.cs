using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A restore point: the state after an entry, the state at a time, or the latest state.</summary>
/// <param name="Last">The last entry to include.</param>
/// <param name="Time">
/// The latest write time to include. Null if <see cref="Last"/> is set, or for the latest state.
/// </param>
internal readonly record struct RestorePoint(LogIndex? Last, DateTimeOffset? Time)
{
    /// <summary>The latest state in the archive.</summary>
    internal static RestorePoint Newest => default;

    /// <summary>The epoch that the point belongs to, or null if the restore must find that epoch.</summary>
    internal Epoch? Epoch { get; init; }

    /// <summary>The state just before an entry took effect.</summary>
    internal static RestorePoint Before(LogIndex entry) => After(entry.Previous);

    internal static RestorePoint After(LogIndex entry) => new(entry, Time: null);

    internal static RestorePoint At(DateTimeOffset time) => new(Last: null, time);

    internal RestorePlanResult PlanIn(GroupHistory history) =>
        Last is { } last ? history.PlanTo(last)
        : Time is { } time ? history.PlanTo(time)
        : history.Known is { } known ? history.PlanTo(known.Last)
        : new(Plan: null, RestoreObstacle.NotYet);
}
