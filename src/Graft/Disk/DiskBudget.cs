using Graft.Storage;

namespace Graft;

/// <summary>
/// One group's view of the disk at one moment, with all thresholds for admitting writes and reclaiming space
/// (docs/internals/disk-space.md).
/// </summary>
internal readonly record struct DiskBudget
{
    private const long ReserveMax = 256 << 20;

    // Until writes are affected, a snapshot must free at least this fraction of its own size.
    private const int WorthwhilePart = 4;

    /// <summary>The disk of the log and the snapshots.</summary>
    internal DiskCapacity NodeDisk { get; init; }

    /// <summary>The disk of the state, which is usually the same.</summary>
    internal DiskCapacity StateDisk { get; init; }

    /// <summary>The unit in which the log takes and returns space.</summary>
    internal long SegmentBytes { get; init; }

    /// <summary>The size that a new snapshot would have, or zero if the state machine doesn't report it.</summary>
    internal long StateBytes { get; init; }

    /// <summary>The copies of the state that exist while a snapshot is written, including the snapshot.</summary>
    internal int SnapshotCopies { get; init; }

    /// <summary>The size of the newest snapshot.</summary>
    internal long NewestBytes { get; init; }

    /// <summary>The size so far of the snapshot that is being written, or null if there is none.</summary>
    internal long? WrittenBytes { get; init; }

    /// <summary>The size of the entries after the newest snapshot.</summary>
    internal long BytesSinceSnapshot { get; init; }

    /// <summary>The space that the state takes for changes that are already applied.</summary>
    internal long PendingBytes { get; init; }

    /// <summary>The size of the received entries that will be written to the log, and then to the state.</summary>
    internal long IncomingBytes { get; init; }

    internal long FreeBytes => Math.Min(NodeDisk.FreeBytes, StateDisk.FreeBytes);

    /// <summary>The free space that the next snapshot needs, or that the current one still needs.</summary>
    internal long SnapshotCost =>
        WrittenBytes is { } written ? Math.Max(0, SnapshotBytes - written) : SnapshotCopies * SnapshotBytes;

    /// <summary>Whether only the space for a snapshot and the reserve for deletions are left.</summary>
    internal bool IsShort => Headroom < Reserve;

    /// <summary>
    /// Whether reclaiming must start in order to end before space is short. A state of unknown size may have grown as
    /// much as the log.
    /// </summary>
    internal bool IsLow =>
        Headroom - (StateBytes == 0 ? SnapshotCopies * BytesSinceSnapshot : 0)
        < Reserve + Math.Max(Reserve, SnapshotBytes / 2);

    /// <summary>
    /// The space that a deletion may always use. Otherwise nothing could be deleted after another program has filled
    /// the disk.
    /// </summary>
    internal long DeletionBytes => Math.Min(Reserve / 16, FreeBytes / 2);

    /// <summary>The uncertainty of the budget. The log and the journal each return only whole segments.</summary>
    internal long Margin => Math.Min(SegmentBytes, Reserve * 2 / 5);

    private long Reserve => Math.Min(ReserveMax, Math.Min(NodeDisk.TotalBytes, StateDisk.TotalBytes) / 10);

    private long SnapshotBytes => StateBytes > 0 ? StateBytes : NewestBytes;

    private long Headroom => FreeBytes - PendingBytes - (2 * IncomingBytes) - SnapshotCost;

    /// <summary>Returns the space that a write may take, so that a snapshot still fits afterwards.</summary>
    /// <param name="overwrittenBytes">The part of the write that is freed when the journal is folded.</param>
    /// <param name="replacesState">Whether the write frees the old state, whose space the snapshot then uses.</param>
    internal long AvailableFor(long overwrittenBytes, bool replacesState)
    {
        long freedFirst =
            WrittenBytes is not null ? 0
            : replacesState ? SnapshotCost
            : Math.Clamp(overwrittenBytes - SegmentBytes, 0, SnapshotCost);
        return Math.Min(NodeDisk.FreeBytes - Margin, StateDisk.FreeBytes) - PendingBytes - SnapshotCost + freedFirst;
    }

    /// <summary>
    /// Returns how much the state may grow, so that space isn't short once everything has been reclaimed. The disk then
    /// holds the state and its snapshot, and has space for the next snapshot.
    /// </summary>
    /// <param name="reclaimableBytes">The space of the log and the journal.</param>
    internal long GrowthMax(long reclaimableBytes)
    {
        long returned = reclaimableBytes + NewestBytes + (WrittenBytes ?? 0);
        long kept = PendingBytes + (2 * SnapshotBytes) + Reserve + (2 * Margin);
        return (NodeDisk.FreeBytes / 3) + ((returned - kept) / 3);
    }

    /// <summary>Returns whether a snapshot frees enough space for its cost.</summary>
    /// <param name="logBytes">The log segments that only a new snapshot can release.</param>
    /// <param name="pressure">The node's pressure.</param>
    internal bool IsSnapshotWorthwhile(long logBytes, DiskPressure pressure) =>
        logBytes - Math.Max(0, SnapshotBytes - NewestBytes)
        > (pressure == DiskPressure.Urgent ? 0 : SnapshotBytes / WorthwhilePart);
}
