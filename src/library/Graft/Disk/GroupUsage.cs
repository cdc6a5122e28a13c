using Graft.Consensus;

namespace Graft;

/// <summary>The disk space of one group, apart from the shared log.</summary>
/// <param name="StateBytes">The state's files.</param>
/// <param name="JournalBytes">The journal, including the old versions that readers retain.</param>
/// <param name="SnapshotBytes">The snapshots.</param>
/// <param name="SnapshotCost">The free space that the next snapshot needs.</param>
/// <param name="GrowthBytes">How much data can still be added.</param>
/// <param name="HistoryAdvice">How to free the space of the history in the state, or null.</param>
internal readonly record struct GroupUsage(
    long StateBytes,
    long JournalBytes,
    long SnapshotBytes,
    long SnapshotCost,
    long GrowthBytes,
    string? HistoryAdvice = null
)
{
    internal GroupId Group { get; init; }

    /// <summary>The growth of the state's files at the next fold, plus that of the next snapshot.</summary>
    internal long UnsavedBytes { get; init; }
}
