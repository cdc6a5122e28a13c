using Graft.Consensus;

namespace Graft;

/// <summary>
/// Requests a rebuild of the state after the state machine threw, either from a snapshot (the next request restores it)
/// or from the initial state.
/// </summary>
/// <param name="Why">The error returned to reads until the state has caught up to its previous position.</param>
/// <param name="Whole">The entry at which the state has caught up.</param>
/// <param name="Skip">The entry to skip this time, or zero for none.</param>
/// <param name="Alone">
/// Entries from this index through <paramref name="Whole"/> are applied one at a time to identify the failing one. Zero
/// if it is already known.
/// </param>
/// <param name="FromNothing">True if there is no snapshot.</param>
internal sealed record RebuildRequest(
    ApplyHaltedException Why,
    LogIndex Whole,
    LogIndex Skip,
    LogIndex Alone,
    bool FromNothing
);
