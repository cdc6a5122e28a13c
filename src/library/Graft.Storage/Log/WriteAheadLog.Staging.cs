using Graft.Consensus;

namespace Graft.Storage;

/// <summary><content>Stages batches, and writes each with one write call and one fsync.</content></summary>
public sealed partial class WriteAheadLog
{
    private readonly TailBlock[] _blocks;

    // The groups modified by the current and the previous batch. _touchedBefore may contain groups whose GroupRow no
    // longer needs repeating, because skipping them is cheaper than removing them.
    private List<GroupLog> _touched = [];
    private List<GroupLog> _touchedBefore = [];
    private int _rowsDue;

    private Segment? _active;
    private long _position;
    private TailBlock? _block;
    private int _nextBlock;
    private int _batchAt;
    private int _records;
    private bool _isOpen;
    private bool _hasAllRows;

    // The last batch closed by Write. Until that batch is durable, the next batch may be staged but not written.
    private ulong _writtenBatch;
    private bool _isInFlight;

    /// <summary>Whether a staged batch is waiting for <see cref="Write"/>.</summary>
    public bool HasStaged => _isOpen;

    /// <summary>
    /// Whether no later record proves the last batch durable. If so, call <see cref="StageMark()"/> when idle.
    /// </summary>
    public bool WantsMark => !_isOpen && _active is not null && _batch > _markedBatch;

    /// <summary>The size of the staged batch so far, in bytes.</summary>
    public int StagedBytes => _block is null ? 0 : _block.Used - _batchAt;

    /// <summary>The total size of the batches written since the log was opened, in bytes.</summary>
    public long WrittenBytes { get; private set; }

    private int RowCount => _hasAllRows ? _groups.Count : _touched.Count + _rowsDue;

    /// <summary>
    /// Adds a write to the current batch. The write is visible to readers immediately, but not yet durable.
    /// </summary>
    /// <remarks>
    /// Between <see cref="Write"/> and the return of <see cref="Flush"/>, writes go into the next batch, and one that
    /// needs a new segment gets <see cref="StageOutcome.BatchFull"/>. Only during that interval may this method be
    /// called from a thread other than the writer's.
    /// </remarks>
    /// <param name="write">
    /// The write. The log owns this object until the write is rejected or covered by a <see cref="FlushToken"/>.
    /// </param>
    /// <exception cref="ArgumentException">
    /// An entry is out of sequence, is too large, or doesn't match its checksum. Nothing was staged.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// The segments are too small for the number of groups, or for an entry accepted by an earlier start.
    /// </exception>
    /// <exception cref="StorageFailedException">The log has failed permanently.</exception>
    public StageOutcome Stage(LogWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        ThrowIfFailed();
        try
        {
            if (!_isInFlight && !TryRewriteTail())
            {
                return StageOutcome.NoSpace;
            }

            lock (_gate)
            {
                return StageLocked(write);
            }
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }
    }

    /// <summary>
    /// Stages a mark: an empty batch, in its own disk block if possible, which proves that the previous batch was
    /// durable even if that batch is later corrupted.
    /// </summary>
    /// <returns>False if there is no space for it, in which case nothing is staged.</returns>
    public bool StageMark() => StageMark(RecordFlags.None);

    /// <summary>Writes the staged batch with a single call, without making it durable.</summary>
    /// <exception cref="StorageFailedException">
    /// Any part of the batch may have been written. The log has failed permanently.
    /// </exception>
    /// <exception cref="InvariantViolationException">
    /// Nothing is staged, or the previous batch is not durable.
    /// </exception>
    public void Write()
    {
        ThrowIfFailed();

        // All of recovery relies on this: a batch is never written before the previous one is durable.
        Invariant.Check(_isOpen && !_isInFlight && _durableBatch == _writtenBatch, _durableBatch, _writtenBatch);
        (ReadOnlyMemory<byte> batch, long at) = CloseBatch();
        _files.OnWritten(batch.Span, at);
        if (_direct.IsOpen)
        {
            // A direct write blocks until the device has the data, and callers expect only Flush to wait for the disk.
            _unwritten = (batch, at);
            return;
        }

        try
        {
            _active!.File.Write(batch.Span, at);
            _active.File.BeginFlush(at, batch.Length);
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }
    }

    /// <summary>Fsyncs the written batch, making all its writes durable.</summary>
    /// <returns>The proof of durability.</returns>
    /// <exception cref="StorageFailedException">
    /// The batch may or may not be durable. The log has failed permanently.
    /// </exception>
    /// <exception cref="InvariantViolationException">Nothing has been written since the last flush.</exception>
    public FlushToken Flush()
    {
        ThrowIfFailed();
        Invariant.Check(_isInFlight && _active is not null);
        try
        {
            if (Planted.RetiredBeforeFlush)
            {
                Recycle();
            }

            if (Planted.DurableBeforeFlushEnds)
            {
                _durableBatch = _writtenBatch;
            }

            if (!_unwritten.Bytes.IsEmpty)
            {
                _direct.Append(_unwritten.Bytes.Span, _unwritten.At);
                _unwritten = default;
            }

            FlushToken token = FlushToken.Flush(_active.File, _writtenBatch);
            if (_files.OnFlushed() is { } loss)
            {
                throw _failure = loss;
            }

            _durableBatch = token.Batch;
            if (_active.Number > _identity!.NewestSegment)
            {
                _identity.RecordNewestSegment(_active.Number);
            }

            Recycle();
            lock (_gate)
            {
                _isInFlight = false;
            }

            UpdateSpaceStatus();
            return token;
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }
    }

    private StageOutcome StageLocked(LogWrite write)
    {
        if (!write.IsBegun)
        {
            ThrowIfInvalid(write);
        }

        if ((_isInFlight && IsOnReserve) || (_staysInSegment && (IsOnReserve || _active is null)))
        {
            return StageOutcome.BatchFull;
        }

        if (!HasReserveFor(write) || (_active is null && !TryRoll(write.IsEssential)))
        {
            return StageOutcome.NoSpace;
        }

        while (true)
        {
            long needed = ExtentOfNext(write);
            switch (EnsureSpace(needed, write.IsEssential))
            {
                case StageOutcome.BatchFull:
                    return StageOutcome.BatchFull;
                case StageOutcome.NoSpace:
                    return StageOutcome.NoSpace;
                default:
                    StageNext(write);
                    break;
            }

            if (write.Staged == write.Count)
            {
                write.Batch = _batch;
                return StageOutcome.Staged;
            }
        }
    }

    // Validates every write. This is the last check before the data is stored permanently.
    private void ThrowIfInvalid(LogWrite write)
    {
        // Use Find, so that a write rejected here or for lack of space doesn't create the group.
        (LogIndex last, LogIndex compacted) = Find(write.Group) is { } group
            ? (group.Last.Index, group.Start.At.Index)
            : (LogIndex.Zero, LogIndex.Zero);
        if (write.Start is { } start)
        {
            last = write.IsReset || start.At.Index > last ? start.At.Index : last;
        }

        if (write.TruncateAfter is { } after)
        {
            last = LogIndex.Min(last, after);
            if (after < (write.Start?.At.Index ?? compacted))
            {
                throw new ArgumentException(
                    $"Can't truncate the log of {write.Group} after index {after}, because the log is compacted up "
                        + $"to index {write.Start?.At.Index ?? compacted}.",
                    nameof(write)
                );
            }
        }

        foreach (ref readonly StoredEntry entry in write.Entries)
        {
            if (entry.Id.Index != last.Next)
            {
                throw new ArgumentException(
                    $"Entries must be consecutive, but the log of {write.Group} ends at index {last} and the next "
                        + $"entry is {entry}.",
                    nameof(write)
                );
            }

            if (entry.Payload.Length > _options.MaxPayloadBytes)
            {
                throw new ArgumentException(
                    $"Entry {entry} exceeds this log's maximum payload size of {_options.MaxPayloadBytes} bytes.",
                    nameof(write)
                );
            }

            if (!write.IsVerified && !entry.IsIntact)
            {
                throw new ArgumentException(
                    $"Entry {entry} doesn't match its checksum {entry.Checksum:x8}. "
                        + "The entry was modified or corrupted after creation.",
                    nameof(write)
                );
            }

            last = entry.Id.Index;
        }
    }

    private static long ExtentOfNext(LogWrite write)
    {
        if (write.IsBegun)
        {
            return RecordHeader.ExtentOf(write.Entries[write.Staged].Payload.Length);
        }

        long extent = write.Start is { } start ? RecordHeader.ExtentOf(8 + start.Membership.Length) : 0;
        return extent
            + (write.History is { } history ? RecordHeader.ExtentOf(history.Size) : 0)
            + (write.TruncateAfter is null ? 0 : RecordHeader.Size)
            + (write.IsRemoval ? RecordHeader.Size : 0)
            + (write.Count > 0 ? RecordHeader.ExtentOf(write.Entries[0].Payload.Length) : 0);
    }

    // Ensures that there is space for a record of this size and the batch's end record.
    private StageOutcome EnsureSpace(long extent, bool isEssential)
    {
        if (!Fits(extent))
        {
            if (_isOpen || ((_isInFlight || _staysInSegment) && !FitsSegment(extent)))
            {
                return StageOutcome.BatchFull;
            }

            if (!FitsSegment(extent) && _position > SegmentHeader.Size && !TryRoll(isEssential))
            {
                return StageOutcome.NoSpace;
            }

            if (!FitsSegment(extent))
            {
                throw new StorageRefusedException(
                    $"The segment size is too small: after the metadata of {_groups.Count} groups, {extent} more "
                        + $"bytes don't fit in a segment of {_options.SegmentBytes} bytes. Increase the segment size."
                );
            }

            if (!Fits(extent))
            {
                TakeBlock(extent + EndExtent());
            }
        }

        if (!_isOpen)
        {
            BeginBatch();
        }

        return StageOutcome.Staged;
    }

    private bool Fits(long extent) =>
        FitsSegment(extent) && _block is { } block && block.Available >= extent + EndExtent();

    private bool FitsSegment(long extent) =>
        _active is { } active && active.Size - _position - StagedInSegment >= extent + EndExtent();

    private long StagedInSegment => _isOpen ? StagedBytes : 0;

    // The size of the batch's end record with one additional GroupRow, plus the batch's opening records if it is not
    // open yet.
    private long EndExtent()
    {
        long extent = RecordHeader.ExtentOf((RowCount + 1L) * GroupRow.Size);
        if (_isOpen)
        {
            return extent;
        }

        extent += _retirable.Count * (long)RecordHeader.Size;

        extent += _position == SegmentHeader.Size ? ExtentOfBeginning() : 0;
        return extent;
    }

    private void StageNext(LogWrite write)
    {
        GroupLog group = GroupOf(write.Group);
        Touch(group);
        if (!write.IsBegun)
        {
            write.IsBegun = true;
            Begin(group, write);
        }

        if (write.Staged < write.Count)
        {
            ref readonly StoredEntry entry = ref write.Entries[write.Staged++];
            long at = StageEntry(group.Id, entry, RecordFlags.None);
            group.Append(entry.Id, _active!.Number, at);
            _active.AddEntry(RecordHeader.ExtentOf(entry.Payload.Length));
        }
    }

    private void Begin(GroupLog group, LogWrite write)
    {
        if (write.HardState is { } state)
        {
            group.HardState = state;
        }

        if (write.ForgetsLoss)
        {
            group.Lost = null;
        }

        if (write.Lost is { } lost)
        {
            group.Lost = lost;
        }

        if (write.History is { } history)
        {
            group.History = history;
            StageHistory(group);
        }

        if (write.Start is { } start)
        {
            StageStart(group.Id, start, write.IsReset ? RecordFlags.Reset : RecordFlags.None);
            bool dropsAll = write.IsReset || start.At.Index >= group.Last.Index;
            Release(group, LogIndex.Zero, dropsAll ? new LogIndex(ulong.MaxValue) : start.At.Index);

            // Copy the configuration, because the caller may reuse its buffer.
            group.CompactTo(start with { Membership = start.Membership.ToArray() }, write.IsReset);
        }

        if (write.TruncateAfter is { } after)
        {
            if (!Planted.TruncationNotRecorded)
            {
                StageRecord(
                    new RecordHeader
                    {
                        Kind = RecordKind.Truncate,
                        Group = group.Id.Value,
                        Index = after.Value,
                    },
                    default,
                    checksum: null
                );
            }

            Release(group, after, new LogIndex(ulong.MaxValue));
            group.TruncateAfter(after);
        }

        if (write.IsRemoval)
        {
            StageRecord(new RecordHeader { Kind = RecordKind.Remove, Group = group.Id.Value }, default, checksum: null);
            Release(group, LogIndex.Zero, new LogIndex(ulong.MaxValue));
            group.Index.Clear();
            _groups.Remove(group.Id);
            _touched.Remove(group);
            DropRow(group);
            _lastGroup = null;
        }
    }

    // Subtracts the group's entries in (after, through] from the segments' counts of live entries.
    private void Release(GroupLog group, LogIndex after, LogIndex through)
    {
        foreach (IntervalMap.Run run in group.Index.Segments)
        {
            ulong first = Math.Max(run.First, after.Value + 1);
            ulong last = Math.Min(run.Last, through.Value);
            if (first <= last && _segments.TryGetValue(run.Value, out Segment? segment))
            {
                segment.LiveEntries -= (long)(last - first + 1);

                // An undercount would let the segment be reused while it still has live entries.
                Invariant.Check(segment.LiveEntries >= 0, segment.LiveEntries, segment.Number);
                QueueIfRetirable(segment);
            }
        }
    }

    private void Touch(GroupLog group)
    {
        if (group.TouchedBy != _batch)
        {
            (group.TouchedBefore, group.TouchedBy) = (group.TouchedBy, _batch);
            _touched.Add(group);
            DropRow(group);
        }
    }

    // Cancels the repeat of the previous batch's row: the group either gets a row in this batch anyway, or has been
    // removed.
    private void DropRow(GroupLog group)
    {
        if (group.IsRowDue)
        {
            group.IsRowDue = false;
            _rowsDue--;
        }
    }

    private void BeginBatch()
    {
        Invariant.Check(_writtenBatch == _batch, _writtenBatch, _batch);
        _isOpen = true;
        _batch++;
        _batchAt = _block!.Used;
        if (_position == SegmentHeader.Size)
        {
            StageSegmentStart();
        }

        StageRetirements();
    }

    private bool StageMark(RecordFlags flags)
    {
        ThrowIfFailed();
        Invariant.Check(!_isOpen);
        try
        {
            return TryStageMark(flags);
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }
    }

    private bool TryStageMark(RecordFlags flags)
    {
        lock (_gate)
        {
            if (_active is null || _position == SegmentHeader.Size)
            {
                return false;
            }

            // Put the mark in a separate disk block if possible, so that corruption of the last batch doesn't destroy
            // the mark too.
            long aligned = (_position + SegmentHeader.Size - 1) / SegmentHeader.Size * SegmentHeader.Size;
            if (aligned + EndExtent() <= _active.Size)
            {
                _position = aligned;
            }
            else if (!FitsSegment(0) && !TryRoll(isEssential: true))
            {
                return false;
            }

            TakeBlock(EndExtent());
            BeginBatch();
            StageEnd(flags);
            _isMark = true;
        }

        return true;
    }

    // The bytes need no copy: at most one more batch is staged before they are durable, and the cache has more blocks
    // than that.
    private (ReadOnlyMemory<byte> Bytes, long At) CloseBatch()
    {
        lock (_gate)
        {
            StageEnd(RecordFlags.None);
            ReadOnlyMemory<byte> batch = _block!.Memory(_batchAt, _block.Used - _batchAt);
            long at = _position;
            _position += batch.Length;
            WrittenBytes += batch.Length;
            _markedBatch = _isMark ? _batch : _markedBatch;
            (_writtenBatch, _isInFlight) = (_batch, true);
            (_records, _isOpen, _isEnded, _isMark, _hasAllRows) = (0, false, false, false, false);
            CarryOverRows();
            return (batch, at);
        }
    }

    // The next batch repeats the GroupRow of each group that this batch modified.
    private void CarryOverRows()
    {
        foreach (GroupLog group in _touchedBefore)
        {
            group.IsRowDue = false;
        }

        _touchedBefore.Clear();
        (_touched, _touchedBefore) = (_touchedBefore, _touched);
        foreach (GroupLog group in _touchedBefore)
        {
            group.IsRowDue = true;
        }

        _rowsDue = _touchedBefore.Count;
    }

    // Batches never span blocks, so leave the rest of this one empty and reuse the oldest cache block.
    private void TakeBlock(long minimumSize)
    {
        if (_blocks[_nextBlock].Size < minimumSize)
        {
            _blocks[_nextBlock] = new TailBlock((int)minimumSize);
        }

        _block = _blocks[_nextBlock];
        _nextBlock = (_nextBlock + 1) % _blocks.Length;
        _block.Begin(_active!.Number, _position);
        _batchAt = 0;
    }
}
