namespace Graft.DatabasePages;

/// <summary>
/// Deliberate bugs in the replication of directories that the simulator must find (docs/internals/simulation.md).
/// </summary>
/// <remarks>A build enables at most one (<c>-p:PlantedBug=NAME</c>) and then cannot be packed.</remarks>
internal static partial class Planted
{
    internal const bool BarrierSkipped = Id == nameof(BarrierSkipped); // commits don't wait for files
    internal const bool BarrierSkipsDrain = Id == nameof(BarrierSkipsDrain); // the barrier ignores queued events
    internal const bool BarrierTrustsCloseEvent = Id == nameof(BarrierTrustsCloseEvent); // no event means still open
    internal const bool PromotedBeforeSent = Id == nameof(PromotedBeforeSent); // a renamed database has no copy
    internal const bool RenameNotFollowed = Id == nameof(RenameNotFollowed); // a renamed file leaves the barrier
    internal const bool ScanBeforeWatch = Id == nameof(ScanBeforeWatch); // a new directory is watched too late
    internal const bool UnknownFileOverwritten = Id == nameof(UnknownFileOverwritten); // the mirror keeps no copy
}
