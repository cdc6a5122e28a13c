namespace Graft.Run.Supervisor;

/// <summary>
/// Deliberate supervisor bugs that the application simulator must find (docs/internals/simulation.md).
/// </summary>
/// <remarks>A build enables at most one (<c>-p:PlantedBug=NAME</c>) and then cannot be packed.</remarks>
internal static partial class Planted
{
    internal const bool OpenCommitForgotten = Id == nameof(OpenCommitForgotten); // an abandoned commit is kept
    internal const bool OpenCommitKeptAtReset = Id == nameof(OpenCommitKeptAtReset); // the same, at a WAL reset
    internal const bool PersistCommitNotHeld = Id == nameof(PersistCommitNotHeld); // a zeroed header isn't a commit
    internal const bool HotRollbackNotSent = Id == nameof(HotRollbackNotSent); // a rollback's pages aren't replicated
    internal const bool StampNotChecked = Id == nameof(StampNotChecked); // a commit builds on a foreign file
}
