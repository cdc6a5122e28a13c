using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The data that a restore must read.</summary>
/// <param name="Base">The snapshot to start from, or null to start from the group's empty initial state.</param>
/// <param name="Log">The entries to replay after the snapshot, in order.</param>
/// <param name="IsEnd">
/// Whether the archive ends before the requested time. If so, writes made after the last archived entry aren't
/// included.
/// </param>
internal sealed record RestorePlan(ArchivedBase? Base, IReadOnlyList<PlannedSegment> Log, bool IsEnd)
{
    /// <summary>The last entry that the restore covers.</summary>
    internal LogIndex Last => Log.Count > 0 ? Log[^1].Last : Base?.Last ?? default;
}

/// <summary>The entries that a restore reads from one object.</summary>
/// <param name="Piece">The object and the range of entries stored there.</param>
/// <param name="First">The first entry to use.</param>
/// <param name="Last">The last entry to use.</param>
internal readonly record struct PlannedSegment(ArchivedSegment Piece, LogIndex First, LogIndex Last);
