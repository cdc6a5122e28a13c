namespace Graft.Storage;

/// <summary>
/// Switches for known bugs (mutants) in and around snapshots, which the whole-node simulator must detect
/// (docs/internals/simulation.md).
/// </summary>
/// <remarks>
/// A build enables at most one (<c>-p:PlantedBug=NAME</c>), and such a build can't be packed. Codes such as G11 refer
/// to the catalog of known bugs in docs/internals/museum.md.
/// </remarks>
internal static partial class Planted
{
    internal const bool TurnRollsSegment = Id == nameof(TurnRollsSegment); // B09
    internal const bool SnapshotNotFlushed = Id == nameof(SnapshotNotFlushed); // G11
    internal const bool SnapshotNameNotFlushed = Id == nameof(SnapshotNameNotFlushed); // G11
}
