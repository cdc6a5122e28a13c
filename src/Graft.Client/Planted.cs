namespace Graft.Client;

/// <summary>
/// Known real-world client bugs that can be injected for mutation testing, and that the whole-node simulator must
/// detect (docs/internals/simulation.md).
/// </summary>
/// <remarks>
/// A build injects at most one (<c>-p:PlantedBug=NAME</c>), and such a build cannot be packed. The codes identify
/// entries in the catalog of known bugs (the "bug museum").
/// </remarks>
internal static partial class Planted
{
    internal const bool AttemptsUnnumbered = Id == nameof(AttemptsUnnumbered); // I01
    internal const bool UnansweredMeansNever = Id == nameof(UnansweredMeansNever); // I07
    internal const bool LeaderNeverDoubted = Id == nameof(LeaderNeverDoubted); // I11
}
