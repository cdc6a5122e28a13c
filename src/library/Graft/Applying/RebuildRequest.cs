using Graft.Consensus;

namespace Graft;

/// <summary>
/// Requests a rebuild of the state after the state machine threw, either from a snapshot (which the next request
/// restores) or from the initial state.
/// </summary>
/// <param name="Why">The error returned to reads until the rebuild has caught up with the previous state.</param>
/// <param name="Whole">The entry at which the state has caught up.</param>
/// <param name="Skip">The entry to skip this time, or zero for none.</param>
/// <param name="Alone">
/// Entries from this index through <paramref name="Whole"/> are applied one at a time to identify the failing entry.
/// Zero if the failing entry is already known.
/// </param>
/// <param name="FromNothing">True to rebuild from the initial state, because no snapshot exists.</param>
internal sealed record RebuildRequest(
    ApplyHaltedException Why,
    LogIndex Whole,
    LogIndex Skip,
    LogIndex Alone,
    bool FromNothing
)
{
    /// <summary>Whether the files of a damaged on-disk state are kept until the rebuild has caught up.</summary>
    internal bool KeepsDamagedFiles { get; init; }
}
