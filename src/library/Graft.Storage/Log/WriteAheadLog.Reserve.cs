namespace Graft.Storage;

/// <summary>
/// <content>Reserves space on a full disk for terms, votes, truncations, compactions, and a bounded number of no-ops
/// and configurations.</content>
/// </summary>
/// <remarks>
/// <para>
/// Two spare segments are reserved. When the last segment for commands is full, the log continues in the first reserve
/// segment, and then in the second. By then most records in the first are obsolete, because each segment starts with
/// the full state of every group. The remaining live entries are moved to the second segment, and the first becomes a
/// spare again. So terms and votes never run out of space.
/// </para>
/// <para>This works only if the moved entries fit, so entries may fill only part of a reserve segment.</para>
/// </remarks>
public sealed partial class WriteAheadLog
{
    private const int ReserveSpares = 2;

    // One extra spare is for the regular segment roll.
    private const int SparesWanted = ReserveSpares + 1;

    // Limits for a reserve segment, in eighths: for entries moved from segments being freed, and for all entries. The
    // segment's first batch may take a quarter (CrowdedPart), which leaves at least an eighth for terms and votes until
    // the previous segment is freed.
    private const int MovedEighths = 4;
    private const int EntryEighths = 5;

    private bool _isShortOfRoom;

    /// <summary>
    /// Whether the disk is full, so that only terms, votes, no-ops, configurations, truncations and compactions are
    /// accepted.
    /// </summary>
    public bool IsOnReserve => _spares is { IsFull: true, Count: < ReserveSpares };

    /// <summary>
    /// Whether the last reserve segment is in use. If so, call <see cref="Maintain"/> after each batch to free the
    /// previous segment. Writer thread only.
    /// </summary>
    public bool IsOnLastReserve => _spares is { IsFull: true, Count: 0 };

    /// <summary>
    /// Whether the log's last attempt to allocate disk space failed. <see cref="Maintain"/> tries again. Writer thread
    /// only.
    /// </summary>
    public bool WantsRoom => (_spares.IsFull && _spares.Count < SparesWanted) || !IsProven;

    /// <summary>
    /// Whether new commands should be rejected: the disk is full, and less than a quarter of the last command segment
    /// is left for commands already in progress. Updated by each flush and by <see cref="Maintain"/>. Thread-safe.
    /// </summary>
    public bool IsShortOfRoom => Volatile.Read(ref _isShortOfRoom);

    private void UpdateSpaceStatus()
    {
        lock (_gate)
        {
            bool isFull = _spares is { IsFull: true, Count: <= ReserveSpares };
            Volatile.Write(
                ref _isShortOfRoom,
                !IsProven || IsOnReserve || (isFull && !FitsSegment(_options.SegmentBytes / 4))
            );
        }
    }

    private bool HasReserveFor(LogWrite write)
    {
        if (!IsOnReserve || (write.Count == 0 && write.IsEssential))
        {
            return true;
        }

        if (!write.IsEssential || IsOnLastReserve || _active is null)
        {
            return false;
        }

        long extent = 0;
        foreach (ref readonly StoredEntry entry in write.Entries)
        {
            extent += RecordHeader.ExtentOf(entry.Payload.Length);
        }

        // If the segment is already too full to be freed, more entries do no harm.
        return !CanBeMoved(_active) || _active.EntryBytes + extent <= _active.Size / 8 * EntryEighths;
    }

    private static bool CanBeMoved(Segment segment) => segment.EntryBytes <= segment.Size / 8 * EntryEighths;

    // Moving entries frees an ordinary segment only if all of them fit, and must not use up the space reserved for
    // essential writes.
    private bool HasReserveToMove(Segment from, long extent) =>
        !IsOnReserve || CanBeMoved(from) || _active!.EntryBytes + extent <= _active.Size / 8 * MovedEighths;
}
