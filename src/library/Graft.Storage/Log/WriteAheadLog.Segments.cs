using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary><content>Starts, retires and recycles segments.</content></summary>
public sealed partial class WriteAheadLog
{
    // A segment number and the segment's last sequence number.
    internal const int NamedSegmentSize = 2 * sizeof(ulong);

    // Enough for a log of steady length, and a small amount of disk space compared with the spares.
    private const int OldSegmentsAlwaysKept = 2;

    // The description of older segments may take up to a quarter of a new segment before groups are asked to compact. A
    // large entry (an eighth of the cache) takes another quarter, and the rest absorbs writes until the compactions
    // happen.
    private const int CrowdedPart = 4;

    // The number of runs that a freshly compacted group may still have, across a few segments and terms.
    private const int RunsAlwaysKept = 8;

    private readonly SparePool _spares;
    private readonly List<Segment> _retirable = [];
    private readonly List<Segment> _retiring = [];

    private ulong _lastSegment;
    private ulong _markedBatch;
    private bool _isEnded;
    private bool _isMark;
    private bool _isCrowded;

    /// <summary>The size of the segments and spares, in bytes. May be stale on other threads.</summary>
    public long DiskBytes => (_segments.Count + _spares.Count) * _options.SegmentBytes;

    /// <summary>The size without preallocated space, in bytes. May be stale on other threads.</summary>
    internal long UsedBytes => (Math.Max(0, _segments.Count - 1) * _options.SegmentBytes) + _position;

    /// <summary>The size of a segment, in bytes.</summary>
    public long SegmentBytes => _options.SegmentBytes;

    /// <summary>
    /// Whether a group should be compacted regardless of its size. Each segment starts with a list of the older
    /// segments still needed, and that list is growing too large. Thread-safe. Never blocks, and so returns false while
    /// another thread holds the log's lock.
    /// </summary>
    public bool IsTooLong(GroupId id)
    {
        // This method runs on a group's actor, which must never wait for the disk, and the lock is held while a segment
        // is started. If the lock is busy, the group checks again after the next snapshot.
        if (!Volatile.Read(ref _isCrowded) || !_gate.TryEnter())
        {
            return false;
        }

        try
        {
            return Find(id) is { } group && group.Terms.Count + group.Index.Segments.Length > RunsAlwaysKept;
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>
    /// Returns the size of the full segments that a group stops using if it is compacted through
    /// <paramref name="through"/> instead of <paramref name="above"/>. Thread-safe. Never blocks, and so returns null
    /// while another thread holds the log's lock.
    /// </summary>
    internal long? TryMeasure(GroupId id, LogIndex above, LogIndex through)
    {
        if (!_gate.TryEnter())
        {
            return null;
        }

        try
        {
            long count = 0;
            foreach (IntervalMap.Run run in Find(id) is { } group ? group.Index.Segments : default)
            {
                count += run.Last > above.Value && run.Last <= through.Value && run.Value != _lastSegment ? 1 : 0;
            }

            return count * _options.SegmentBytes;
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>
    /// Performs one small step of background work: zeroes part of the next spare, or moves one batch of live entries
    /// out of an old segment. Call this method when there is nothing to write, and occasionally under constant load.
    /// Skipping the call only slows the next segment roll and wastes disk space.
    /// </summary>
    /// <returns>Whether more work remains.</returns>
    /// <exception cref="StorageFailedException">The log has failed permanently.</exception>
    public bool Maintain()
    {
        ThrowIfFailed();
        try
        {
            bool hasMore = TryRewriteTail() && (_spares.Prepare(SparesWanted) || TrySettle() || TryTidy());
            UpdateSpaceStatus();
            return hasMore;
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }
    }

    // Starts the next segment, leaving the rest of the current one unused.
    private bool TryRoll(bool isEssential)
    {
        if (_spares.Count == 0 && !_spares.TryMake())
        {
            return false;
        }

        if (_spares is { Count: <= ReserveSpares, IsFull: true } && !isEssential)
        {
            return false;
        }

        MarkMissingGroups();
        ulong number = _lastSegment + 1;
        string path = $"{Directory}/{Segment.NameOf(number)}";
        IDiskFile file = _spares.Take(
            new SegmentHeader(
                SegmentHeader.CurrentVersion,
                _options.Cluster,
                _options.Node,
                number,
                _options.SegmentBytes
            ),
            path
        );
        _lastSegment = number;
        Segment? before = _active;
        _active = new Segment(number, path, file, _options.SegmentBytes);
        _segments.Add(number, _active);
        _files.Add(path, file, SegmentHeader.Size);
        _position = SegmentHeader.Size;
        _direct.Open((_disk as FileDisk)?.TryOpenDirect(path), _position);
        _hasAllRows = true;
        Volatile.Write(ref _isCrowded, ExtentOfBeginning() > _options.SegmentBytes / CrowdedPart);
        if (before is not null)
        {
            before.LastSequence = _sequence;
            QueueIfRetirable(before);
        }

        TakeBlock(0);
        return true;
    }

    /// <summary>
    /// Whether <see cref="Maintain"/> needs to move entries or start a segment. Neither is possible while anything is
    /// staged. A caller that always stages the next batch before the last is durable must pause occasionally, or the
    /// log grows without bound. Writer thread only.
    /// </summary>
    public bool WantsTidying => Volatile.Read(ref _missing) is not null || FindUntidy() is not null;

    private bool TryTidy() => !HasStaged && FindUntidy() is { } segment && TryMove(segment, isWhole: false);

    // Moving entries costs as much as appending them, and most segments become empty through compaction alone. So wait
    // until most entries in the old segments are obsolete, which still bounds the disk usage.
    private Segment? FindUntidy()
    {
        if (_spares.IsFull)
        {
            // Retire empty segments now. Normally the next batch retires them, but on a full disk there may never be
            // another batch.
            Segment? free = FindOld(static segment => segment.LiveEntries == 0)
                ?? (IsOnLastReserve ? FindOld(CanBeMoved) : null);
            if (free is not null)
            {
                return free;
            }
        }

        return IsOnReserve || IsMostlyDead()
            ? FindOld(static segment => HasLittleLeft(segment.LiveEntries, segment.Entries))
            : null;
    }

    private Segment? FindOld(Func<Segment, bool> isWanted)
    {
        foreach (Segment segment in _segments.Values)
        {
            if (IsOld(segment) && isWanted(segment))
            {
                return segment;
            }
        }

        return null;
    }

    private bool IsMostlyDead()
    {
        int count = 0;
        long live = 0;
        long entries = 0;
        foreach (Segment segment in _segments.Values)
        {
            if (IsOld(segment))
            {
                count++;
                live += segment.LiveEntries;
                entries += segment.Entries;
            }
        }

        return count > OldSegmentsAlwaysKept && HasLittleLeft(live, entries);
    }

    private bool IsOld(Segment segment) => segment != _active && segment.RetiredBy == 0;

    private static bool HasLittleLeft(long live, long entries) => live * 4 < entries;

    // The size of the records that begin a segment. This upper bound allows an extra run for every term that ends
    // inside a segment.
    private long ExtentOfBeginning()
    {
        long extent = RecordHeader.ExtentOf(_segments.Count * (long)NamedSegmentSize);
        foreach (GroupLog group in _groups.Values)
        {
            extent +=
                group.Start.At == EntryId.Zero
                    ? 0
                    : RecordHeader.ExtentOf(sizeof(ulong) + group.Start.Membership.Length);
            extent += RecordHeader.ExtentOf((group.Terms.Count + group.Index.Segments.Length) * (long)EntryRun.Size);
            extent += group.History.Size == 0 ? 0 : RecordHeader.ExtentOf(group.History.Size);
        }

        return extent;
    }

    // Stages the records that make the newest segment self-contained, except for entries
    // (docs/internals/storage-format.md, 2.4).
    private void StageSegmentStart()
    {
        _hasAllRows = true;
        Span<byte> body = _block!.At(_block.Used + RecordHeader.Size);
        int length = 0;
        ulong before = 0;
        foreach (Segment segment in _segments.Values)
        {
            if (segment != _active)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(body[length..], segment.Number);
                BinaryPrimitives.WriteUInt64LittleEndian(body[(length + sizeof(ulong))..], segment.LastSequence);
                length += NamedSegmentSize;
                before = segment.Number;
            }
        }

        RecordFlags flags = _lacksGroups ? RecordFlags.LacksGroups : RecordFlags.None;
        var header = new RecordHeader
        {
            Kind = RecordKind.Segments,
            Flags = flags,
            Index = before,
            Length = (uint)length,
        };
        header.BodyChecksum = EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, body[..length]);
        FinishRecord(ref header, length);
        foreach (GroupLog group in _groups.Values)
        {
            if (group.Start.At != EntryId.Zero)
            {
                StageStart(group.Id, group.Start, RecordFlags.None);
            }

            StageRuns(group);
            if (group.History.Size > 0)
            {
                StageHistory(group);
            }
        }
    }

    // Lists the segment of each live entry. Any other entry in an older segment is obsolete, even if the record is
    // valid.
    private void StageRuns(GroupLog group)
    {
        Span<byte> body = _block!.At(_block.Used + RecordHeader.Size);
        int length = EntryRun.Write(group, body);
        if (length > 0)
        {
            var header = new RecordHeader
            {
                Kind = RecordKind.Runs,
                Group = group.Id.Value,
                Index = group.Born,
                Length = (uint)length,
            };
            header.BodyChecksum = EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, body[..length]);
            FinishRecord(ref header, length);
        }
    }

    private void QueueIfRetirable(Segment segment)
    {
        if (segment.LiveEntries == 0 && segment != _active && segment.RetiredBy == 0 && !_retirable.Contains(segment))
        {
            _retirable.Add(segment);
        }
    }

    // A retire record is written in the same batch as the truncation, compaction or move that emptied the segment, or
    // in a later one.
    private void StageRetirements()
    {
        foreach (Segment segment in _retirable)
        {
            StageRecord(new RecordHeader { Kind = RecordKind.Retire, Index = segment.Number }, default, checksum: null);
            segment.RetiredBy = _batch;
            _retiring.Add(segment);
        }

        _retirable.Clear();
    }

    // A segment may be overwritten only once the retire record is durable. Before that, recovery after a crash would
    // still need the segment.
    private void Recycle()
    {
        while (TryForgetRetired() is { } segment)
        {
            _spares.Recycle(segment.Path, segment.HasBadSectors);
        }
    }

    private Segment? TryForgetRetired()
    {
        lock (_gate)
        {
            if (_retiring.Count == 0 || (_retiring[0].RetiredBy > _durableBatch && !Planted.RetiredBeforeFlush))
            {
                return null;
            }

            Segment segment = _retiring[0];
            _retiring.RemoveAt(0);
            _segments.Remove(segment.Number);
            segment.IsGone = true;
            if (segment.Readers == 0)
            {
                segment.File.Dispose();
            }

            return segment;
        }
    }
}
