using Graft.Storage;

namespace Graft;

/// <summary>
/// One group's view of the disk at one moment, with all thresholds for admitting writes and reclaiming space
/// (docs/internals/disk-space.md).
/// </summary>
internal readonly record struct DiskBudget
{
    /// <summary>A size that no disk has, and that can be added to others without an overflow.</summary>
    internal const long Unlimited = 1L << 60;

    private const long ReserveMax = 256 << 20;

    // SQLite's WAL at its usual size, plus the database's growth in a checkpoint.
    private const long ApplyReserveMax = 48 << 20;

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

    /// <summary>Whether only the state's snapshots are on the disk.</summary>
    internal bool IsInMemory { get; init; }

    internal bool ReplicatesEffects { get; init; }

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

    /// <summary>The space that this group will take even if it accepts nothing more.</summary>
    internal long ExpectedBytes => PendingBytes + (2 * IncomingBytes);

    /// <summary>The <see cref="ExpectedBytes"/> of the node's other groups.</summary>
    internal long OthersBytes { get; init; }

    /// <summary>The space of the node's temporary files and backups.</summary>
    internal long BorrowedBytes { get; init; }

    /// <summary>The missing part of the snapshot that is being downloaded, or null if there is none.</summary>
    internal long? DownloadBytes { get; init; }

    /// <summary>The unread part of the snapshot that is being restored, or null if there is none.</summary>
    internal long? RestoreBytes { get; init; }

    /// <summary>Whether a snapshot is about to replace the state, which frees the old state's space.</summary>
    internal bool IsInstalling => DownloadBytes is not null || RestoreBytes is not null;

    internal long FreeBytes => Math.Min(NodeDisk.FreeBytes, StateDisk.FreeBytes);

    /// <summary>The best estimate of the state's size.</summary>
    internal long SnapshotBytes => StateBytes > 0 ? StateBytes : NewestBytes;

    /// <summary>The free space that the next snapshot needs, or that the current one still needs.</summary>
    internal long SnapshotCost =>
        WrittenBytes is { } written ? Math.Max(0, SnapshotBytes - written) : SnapshotCopies * SnapshotBytes;

    /// <summary>
    /// Whether only the space for a snapshot and the reserve for deletions are left. Temporary files and backups may
    /// borrow most of the reserve.
    /// </summary>
    internal bool IsShort => Headroom < Math.Max(ReserveMin, Reserve - BorrowedBytes);

    /// <summary>Whether any more entries could make the snapshot fail.</summary>
    internal bool IsExhausted => Headroom < Math.Min(Reserve, 2 * Margin);

    /// <summary>Whether reclaiming must start in order to end before space is short.</summary>
    internal bool IsLow => WorstHeadroom < Reserve + Math.Max(Reserve, SnapshotBytes / 2);

    /// <summary>
    /// The space that a deletion may always use. Otherwise nothing could be deleted after another program has filled
    /// the disk.
    /// </summary>
    internal long DeletionBytes => Math.Min(Reserve / 16, FreeBytes / 2);

    /// <summary>The uncertainty of the budget. The log and the journal each return only whole segments.</summary>
    internal long Margin => Math.Min(SegmentBytes, Reserve * 2 / 5);

    /// <summary>The space that writes may take, so that a snapshot still fits afterwards.</summary>
    internal long AvailableBytes =>
        Math.Min(Unlimited, Math.Min(NodeDisk.FreeBytes - Margin, StateDisk.FreeBytes))
        - PendingBytes
        - OthersBytes
        - KeptBytes;

    /// <summary>The part of the snapshot's space that a write may use, if it frees as much again.</summary>
    internal long LendableBytes => WrittenBytes is null && !IsInstalling ? SnapshotCost : 0;

    private long Reserve => ReserveOf(Math.Min(NodeDisk.TotalBytes, StateDisk.TotalBytes));

    private long ReserveMin => Math.Min(Reserve, 3 * Margin);

    private long Headroom => FreeBytes - ExpectedBytes - OthersBytes - KeptBytes;

    // A download takes the place of the next snapshot. A restore writes the new state beside the old one, whose space
    // then goes to the next snapshot.
    private long KeptBytes =>
        !IsInstalling
            ? SnapshotCost
            : (WrittenBytes is null ? 0 : SnapshotCost)
                + (DownloadBytes ?? 0)
                + (
                    RestoreBytes is { } left
                        ? (IsInMemory ? 0 : left) + Math.Max(0, (SnapshotCopies * NewestBytes) - StateBytes)
                        : 0
                );

    // A state of unknown size may have grown as much as the log.
    private long WorstHeadroom => Headroom - (StateBytes == 0 ? SnapshotCopies * BytesSinceSnapshot : 0);

    /// <summary>Returns the free space that a state machine keeps for the commands that are in the log.</summary>
    /// <param name="disk">The state's disk.</param>
    /// <param name="reusableBytes">The unused space in the state. With enough of it, only the journal grows.</param>
    internal static long ApplyReserve(DiskCapacity disk, long reusableBytes = 0)
    {
        long reserve = Math.Min(ApplyReserveMax, ReserveOf(disk.TotalBytes));
        return reusableBytes < reserve ? reserve : reserve / 3;
    }

    /// <summary>
    /// Returns the free space that the temporary files of queries and transactions must leave. The first few may use
    /// the snapshot's space, so that a full node still serves reads.
    /// </summary>
    internal static long KeptFromReaders(DiskCapacity disk, long snapshotCost, long temporaryBytes) =>
        ApplyReserve(disk) + (temporaryBytes > ReserveOf(disk.TotalBytes) / 4 ? snapshotCost : 0);

    /// <summary>Returns whether a state may be near its size limit, or may lack the space to be rewritten.</summary>
    internal static bool IsTight(DiskCapacity disk, long stateBytes) =>
        disk.FreeBytes < (2 * ReserveOf(disk.TotalBytes)) + (3 * stateBytes);

    /// <summary>Returns whether writes can continue while a temporary file of this size exists.</summary>
    internal bool CanLend(long bytes) => Headroom - bytes >= ReserveMin;

    /// <summary>
    /// Returns how large the state may become, so that space isn't short once everything has been reclaimed. The disk
    /// then holds the state and its snapshot, and has space for the next snapshot of any group.
    /// </summary>
    /// <param name="reclaimableBytes">The space of the log and the journal.</param>
    /// <param name="otherSnapshotCost">The largest snapshot cost among the other groups.</param>
    internal long StateBytesMax(long reclaimableBytes, long otherSnapshotCost)
    {
        int stored = IsInMemory ? 1 : 2;
        long held = (IsInMemory ? 0 : SnapshotBytes - PendingBytes) + NewestBytes + (WrittenBytes ?? 0);

        // Only under effects replication does a shortage reject writes. Other groups may use part of the reserve.
        long kept = ReplicatesEffects ? Reserve + (2 * Margin) : ReserveMin;
        long pool = Math.Min(Unlimited, NodeDisk.FreeBytes) + reclaimableBytes + held - kept;
        return Math.Max(0, Math.Min(pool / (stored + SnapshotCopies), (pool - otherSnapshotCost) / stored));
    }

    /// <summary>Returns whether a snapshot frees enough space for its cost.</summary>
    /// <param name="logBytes">The log segments that only a new snapshot can release.</param>
    /// <param name="pressure">The node's pressure.</param>
    internal bool IsSnapshotWorthwhile(long logBytes, DiskPressure pressure) =>
        logBytes - Math.Max(0, SnapshotBytes - NewestBytes)
        > (pressure == DiskPressure.Urgent || WorstHeadroom < Reserve ? 0 : SnapshotBytes / WorthwhilePart);

    /// <summary>Returns the space that stays free for deletions on a disk of this size.</summary>
    internal static long ReserveOf(long totalBytes) => Math.Min(ReserveMax, totalBytes / 10);
}
