using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The restore points of a group that this node has verified by reading the archive.</summary>
/// <param name="Last">The newest restore point.</param>
/// <param name="Since">The time of the oldest restore point from which the log is unbroken.</param>
/// <param name="Until">The time of the newest restore point.</param>
internal sealed record RestorableState(LogIndex Last, DateTimeOffset? Since, DateTimeOffset? Until)
{
    /// <summary>The age of the oldest write that isn't verified. Zero if there is none.</summary>
    internal TimeSpan Lag { get; init; }

    /// <summary>An index up to which no write follows <see cref="Last"/>.</summary>
    internal LogIndex Covered { get; init; }

    /// <summary>Whether a restore reads objects that this node uploaded.</summary>
    internal bool HasOwn { get; init; }

    /// <summary>Whether a restore reads objects that other nodes uploaded, so the storage is shared.</summary>
    internal bool HasOthers { get; init; }
}
