namespace Graft.Supervisor;

/// <summary>
/// Deliberate supervisor bugs that the application simulator must find (docs/internals/simulation.md).
/// </summary>
/// <remarks>A build enables at most one (<c>-p:PlantedBug=NAME</c>) and then cannot be packed.</remarks>
internal static partial class Planted
{
    internal const bool OpenCommitForgotten = Id == nameof(OpenCommitForgotten); // an abandoned commit is kept
    internal const bool FreshSizeBelieved = Id == nameof(FreshSizeBelieved); // a new -shm file has 0 pages
}
