namespace Graft.Archive;

/// <summary>The plan for reaching a restore point, or the reason why the restore point is unavailable.</summary>
/// <param name="Plan">The plan, or null if the restore is impossible.</param>
/// <param name="Obstacle">The reason why the restore is impossible.</param>
/// <param name="Missing">For <see cref="RestoreObstacle.Missing"/>, the missing range.</param>
internal sealed record RestorePlanResult(
    RestorePlan? Plan,
    RestoreObstacle Obstacle,
    MissingRestorePoints? Missing = null
);

/// <summary>The reason a restore point is unavailable.</summary>
internal enum RestoreObstacle
{
    /// <summary>The restore point is available.</summary>
    None,

    /// <summary>The restore point is older than everything in the archive.</summary>
    TooOld,

    /// <summary>The restore point is newer than everything in the archive.</summary>
    NotYet,

    /// <summary>Entries or a base snapshot that the restore point requires are missing.</summary>
    Missing,

    /// <summary>Because of a recovery from quorum loss, the restore point belongs to no epoch or to several.</summary>
    Recovery,
}
