namespace Graft.Client;

/// <summary>
/// Switches that inject known real-world client bugs for mutation testing. The whole-node simulator must detect each
/// bug (docs/internals/simulation.md).
/// </summary>
/// <remarks>
/// A build injects at most one bug (<c>-p:PlantedBug=NAME</c>), and such a build cannot be packed. Codes such as I01
/// refer to the catalog of known bugs in docs/internals/museum.md.
/// </remarks>
internal static partial class Planted
{
    internal const bool AttemptsUnnumbered = Id == nameof(AttemptsUnnumbered); // I01
    internal const bool UnansweredMeansNever = Id == nameof(UnansweredMeansNever); // I07
    internal const bool LeaderNeverDoubted = Id == nameof(LeaderNeverDoubted); // I11
}
