namespace Graft.Run.Files;

/// <summary>
/// Deliberate bugs in the replication of directories that the simulator must find (docs/internals/simulation.md).
/// </summary>
/// <remarks>A build enables at most one (<c>-p:PlantedBug=NAME</c>) and then cannot be packed.</remarks>
internal static partial class Planted
{
    internal const bool BarrierSkipped = Id == nameof(BarrierSkipped); // commits don't wait for files
    internal const bool BarrierSkipsDrain = Id == nameof(BarrierSkipsDrain); // the barrier ignores queued events
    internal const bool NoSecondDrain = Id == nameof(NoSecondDrain); // a capture ignores changes during its reads
    internal const bool OpenFileSkipped = Id == nameof(OpenFileSkipped); // a write counts only after a close
    internal const bool PromotedBeforeSent = Id == nameof(PromotedBeforeSent); // a renamed database has no copy
    internal const bool PublicationSplit = Id == nameof(PublicationSplit); // names change before contents do
    internal const bool ScanBeforeWatch = Id == nameof(ScanBeforeWatch); // a new directory is watched too late
    internal const bool UnknownFileOverwritten = Id == nameof(UnknownFileOverwritten); // the mirror keeps no copy
}
