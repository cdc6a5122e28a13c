namespace Graft.Archive;

/// <summary>Thrown when a restore point is unavailable.</summary>
/// <param name="histories">The group's histories in the archive, newest epoch first. Empty if it has none.</param>
/// <param name="answer">The reason.</param>
/// <param name="cause">The error for the last object skipped as unreadable, or null if none was.</param>
internal sealed class MissingMomentException(
    IReadOnlyList<GroupHistory> histories,
    RestoreAnswer answer,
    Exception? cause
) : Exception($"The archive can't restore this moment: {answer.Obstacle}.", cause)
{
    internal IReadOnlyList<GroupHistory> Histories => histories;

    internal RestoreAnswer Answer => answer;
}
