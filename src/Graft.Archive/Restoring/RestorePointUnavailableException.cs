namespace Graft.Archive;

/// <summary>Thrown when a restore point is unavailable.</summary>
/// <param name="histories">The group's histories in the archive, newest epoch first. May be empty.</param>
/// <param name="result">The reason why the restore point is unavailable.</param>
/// <param name="cause">The error for the last object that was skipped as unreadable, if any.</param>
internal sealed class RestorePointUnavailableException(
    IReadOnlyList<GroupHistory> histories,
    RestorePlanResult result,
    Exception? cause
) : Exception($"The restore point is not available in the archive: {result.Obstacle}.", cause)
{
    internal IReadOnlyList<GroupHistory> Histories => histories;

    internal RestorePlanResult Answer => result;
}
