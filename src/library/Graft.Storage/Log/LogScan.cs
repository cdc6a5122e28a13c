using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Scans a log's records in order, and decides which batches are valid.</summary>
internal sealed class LogScan(SegmentFiles files, LogEnd end, RecoveredGroups groups, List<string> notes)
{
    // The records of the batch that is being read.
    private readonly List<(RecordHeader Header, long At, bool IsBodyIntact)> _pending = [];

    // Per segment: the last valid record, and the number of entries.
    private readonly SortedDictionary<ulong, ulong> _lastSequences = [];
    private readonly SortedDictionary<ulong, long> _entries = [];

    private (ulong Sequence, uint Check) _beforeBatch;
    private long _batchAt = SegmentHeader.Size;
    private long _nextBatchAt;
    private bool _isPartial;

    /// <summary>The sequence number of the last valid record.</summary>
    internal ulong Sequence { get; private set; }

    internal uint Check { get; private set; }

    /// <summary>The last valid batch.</summary>
    internal ulong Batch { get; private set; }

    internal ulong Incarnation { get; private set; }

    internal bool IsClean { get; private set; }

    internal bool IsDamaged { get; private set; }

    /// <summary>Whether the last batch was dropped as a torn write.</summary>
    internal bool IsTorn { get; private set; }

    /// <summary>Whether an unknown number of batches may have followed the last one found.</summary>
    internal bool IsEndUnknown { get; private set; }

    /// <summary>
    /// Whether group rows are missing and no later batch lists all groups, so that entire groups may have been lost.
    /// </summary>
    internal bool MayLackGroups { get; private set; }

    /// <summary>Where the last batch ends in the last segment.</summary>
    internal long Position { get; private set; }

    internal long BytesScanned { get; private set; }

    /// <summary>The bytes of the last valid batch, and its offset in the last segment.</summary>
    internal (long At, byte[] Bytes) LastBatch { get; private set; } = (0, []);

    private SegmentImage Image => files.Image;

    private string SegmentName => Segment.NameOf(Image.Number);

    /// <summary>Returns the sequence number of the last valid record of a needed segment.</summary>
    internal ulong LastSequenceOf(ulong segment) => _lastSequences[segment];

    /// <summary>
    /// Returns the number of entries in a needed segment, including truncated, compacted and moved ones.
    /// </summary>
    internal long EntriesIn(ulong segment) => _entries.TryGetValue(segment, out long count) ? count : 0;

    private void CountEntry() => _entries[Image.Number] = EntriesIn(Image.Number) + 1;

    /// <summary>Reads the segments at the log's end, oldest first.</summary>
    internal void ReadEnd(List<(ulong Number, string Path, IDiskFile File)> segments)
    {
        for (int i = 0; i < segments.Count; i++)
        {
            (ulong number, _, IDiskFile file) = segments[i];
            (ulong Sequence, ulong Batch)? limit =
                i + 1 < segments.Count ? end.FirstOf(segments[i + 1].Number, segments[i + 1].File) : null;
            if (Image.Number != number)
            {
                // Usually skipped, because the search for the log's end has just loaded this segment.
                files.Load(number, file);
            }

            BytesScanned += Image.Length;
            long first = Image.Find(SegmentHeader.Size, 0);
            RecordHeader header = default;
            bool isRead = first >= 0 && Image.TryRead(first, out header);

            // If this segment continues the previous one, no earlier records are missing, because the previous segment
            // supplied that state.
            bool isBegun =
                first == SegmentHeader.Size && header.Kind == RecordKind.Segments && (i == 0 || Continues(header));
            if (isRead && (i == 0 || header.Sequence > Sequence))
            {
                (Sequence, Check) = (header.Sequence - 1, header.Previous);
                Batch = i == 0 ? header.Batch - 1 : Batch;
            }

            if (!isBegun)
            {
                // More than the first batch may be gone: everything up to the first readable record's batch is
                // affected.
                ReportDamage(
                    Math.Max(header.Batch, limit?.Batch ?? Batch + 1),
                    $"The first batch of segment {Segment.NameOf(number)} is corrupt."
                );
                _isPartial = true;
            }

            _batchAt = SegmentHeader.Size;
            Scan(limit, isLast: i + 1 == segments.Count);
            _lastSequences[number] = Sequence;
        }

        // Don't rewrite a batch with unreadable sectors. Writing back the zeros substituted for them would make the
        // corruption look like a harmless torn write on the next start.
        if (segments.Count > 0 && Position > _batchAt && !Image.IsUnreadable(_batchAt, Position))
        {
            LastBatch = (_batchAt, Image.Bytes[(int)_batchAt..(int)Position].ToArray());
        }
    }

    /// <summary>Reads an older segment, taking only the entries that are listed as live in it.</summary>
    /// <param name="number">The segment number.</param>
    /// <param name="file">The segment file.</param>
    /// <param name="lastSequence">
    /// The sequence number of the segment's last valid record, according to a newer segment. Ignored if the segment has
    /// already been scanned.
    /// </param>
    internal void ReadOlder(ulong number, IDiskFile file, ulong lastSequence)
    {
        _lastSequences.TryAdd(number, lastSequence);
        files.Load(number, file);
        BytesScanned += Image.Length;
        TakeEntries(_lastSequences[number]);
    }

    /// <summary>Reports missing data that the record sequence does not reveal.</summary>
    /// <param name="note">A description for the operator.</param>
    internal void ReportMissing(string note)
    {
        IsDamaged = true;
        notes.Add(note);
    }

    /// <summary>Reports that the newest segment is missing, or unreadable from its start.</summary>
    internal void ReportLostEnd(ulong segment)
    {
        ReportDamage(
            ulong.MaxValue,
            $"The newest segment, {Segment.NameOf(segment)}, is missing or unreadable from the beginning."
        );
        IsEndUnknown = true;
    }

    /// <summary>
    /// Advances the sequence and batch numbers past all that the segments up to <paramref name="lastSegment"/> may have
    /// used.
    /// </summary>
    /// <remarks>
    /// Numbers must not be reused, because a needed segment may contain the earlier use. The limit on records per
    /// segment gives an upper bound.
    /// </remarks>
    internal void SkipUsedNumbers(ulong lastSegment)
    {
        if (lastSegment < RecordHeader.NumberLimit / Segment.MostRecords)
        {
            ulong upperBound = lastSegment * Segment.MostRecords;
            (Sequence, Batch) = (Math.Max(Sequence, upperBound), Math.Max(Batch, upperBound));
        }
    }

    /// <summary>Finishes the recovery of all groups.</summary>
    /// <returns>The groups that have lost entries.</returns>
    internal List<GroupLog> Finish()
    {
        List<GroupLog> lost = groups.Finish(notes);
        IsDamaged |= lost.Count > 0;
        return lost;
    }

    private void TakeEntries(ulong lastSequence)
    {
        _entries.Remove(Image.Number);
        for (long at = SegmentHeader.Size; ; )
        {
            if (!Image.TryRead(at, out RecordHeader header))
            {
                at = Image.Find(at, 0);
                if (at < 0 || !Image.TryRead(at, out header))
                {
                    return;
                }
            }

            if (header.IsEntry)
            {
                CountEntry();
            }

            if (
                header.IsEntry
                && header.Sequence <= lastSequence
                && groups.Find(header.Group) is { } group
                && (Image.IsBodyIntact(at, header) || Planted.BodyNotChecked)
            )
            {
                group.Offer(header, Image.Number, at, Image.Body(at, header));
            }

            at += header.Extent;
        }
    }

    private void Scan((ulong Sequence, ulong Batch)? limit, bool isLast)
    {
        long at = SegmentHeader.Size;
        while (limit is not { } bound || Sequence + 1 < bound.Sequence)
        {
            if (!Image.TryRead(at, out RecordHeader header) || !Continues(header))
            {
                long next = Image.Find(at, Sequence + 1);
                if (
                    next < 0
                    || !Image.TryRead(next, out header)
                    || (limit is { } nextSegment && header.Sequence >= nextSegment.Sequence)
                )
                {
                    break;
                }

                if (!Continues(header) && !TrySkip(header, at, next, isLast))
                {
                    return;
                }

                at = next;
            }

            bool isBodyIntact = Image.IsBodyIntact(at, header);
            if (_pending.Count == 0)
            {
                _beforeBatch = (header.Sequence - 1, header.Previous);
                _nextBatchAt = at;
            }

            _pending.Add((header, at, isBodyIntact));
            (Sequence, Check) = (header.Sequence, header.Check);
            at += header.Extent;
            if (header.Kind == RecordKind.End && !TryTakeBatch(header, at, isLast))
            {
                return;
            }
        }

        // A torn write leaves readable bytes. If the position of the next record is unreadable, a record may have been
        // lost there.
        if (isLast && MayContinueUnread(at))
        {
            ReportDamage(
                Batch + 1,
                $"Segment {SegmentName} is unreadable at or after byte {at}, where the log appears to end."
            );
            ApplyPending();
            IsEndUnknown = true;
            return;
        }

        FinishSegment(limit, isLast);
    }

    // The next batch starts at this offset, or at the next 4 KiB boundary if that batch is a mark (see
    // WriteAheadLog.StageMark). After a batch that looks incomplete, any unreadable range may have held the proof that
    // the batch was completed.
    private bool MayContinueUnread(long at)
    {
        long mark = (at + SegmentHeader.Size - 1) / SegmentHeader.Size * SegmentHeader.Size;
        return _pending.Count > 0
            ? Image.IsUnreadable(_nextBatchAt, Image.Length)
            : Image.IsUnreadable(at, at + RecordHeader.Size) || Image.IsUnreadable(mark, mark + RecordHeader.Size);
    }

    private bool Continues(in RecordHeader header) => header.Sequence == Sequence + 1 && header.Previous == Check;

    // Skips missing records up to the next readable one. Returns false if the gap is a torn write at the log's end.
    private bool TrySkip(in RecordHeader header, long at, long next, bool isLast)
    {
        ulong first = _pending.Count > 0 ? _pending[0].Header.Batch : Batch + 1;
        if (isLast && header.Batch == first && !end.HasLaterBatch(first) && !Image.IsUnreadable(at, Image.Length))
        {
            DropTorn(first);
            return false;
        }

        ReportDamage(
            header.Batch,
            $"Segment {SegmentName} is corrupt at byte {at}: the {next - at} bytes up to byte {next} contain no "
                + "valid records, and "
                + $"{header.Sequence - Sequence - 1} records are missing."
        );
        ApplyPending();
        _isPartial = true;
        (Sequence, Check) = (header.Sequence - 1, header.Previous);
        return true;
    }

    private bool TryTakeBatch(in RecordHeader last, long after, bool isLast)
    {
        bool isWhole = _isPartial || last.Index == (ulong)_pending.Count;
        bool isIntact = isWhole && _pending.TrueForAll(record => record.IsBodyIntact);
        if (!isIntact && isLast && !end.HasLaterBatch(last.Batch))
        {
            IsEndUnknown = Image.IsUnreadable(_nextBatchAt, Image.Length);
            if (!IsEndUnknown && !Planted.TornBatchAccepted)
            {
                DropTorn(last.Batch);
                return false;
            }
        }

        if (!isWhole)
        {
            ReportDamage(
                last.Batch,
                $"Batch {last.Batch} in segment {SegmentName} contains {_pending.Count} records, but should contain "
                    + $"{last.Index}."
            );
        }

        ApplyPending();
        Batch = last.Batch;
        Incarnation = Math.Max(Incarnation, last.Term);
        IsClean = (last.Flags & RecordFlags.Clean) != 0;
        (_batchAt, Position) = (_nextBatchAt, after);
        _isPartial = false;
        return true;
    }

    private void FinishSegment((ulong Sequence, ulong Batch)? limit, bool isLast)
    {
        if (limit is { } bound && Sequence + 1 < bound.Sequence)
        {
            ReportDamage(
                bound.Batch - 1,
                $"Segment {SegmentName} ends unexpectedly: {bound.Sequence - Sequence - 1} records are missing."
            );
            ApplyPending();
            (_isPartial, Sequence) = (false, bound.Sequence - 1);
        }
        else if (_pending.Count > 0 && isLast && end.HasLaterBatch(_pending[0].Header.Batch))
        {
            ulong batch = _pending[0].Header.Batch;
            ReportDamage(
                batch,
                $"Batch {batch} in segment {SegmentName} has no end record, although a later batch was written."
            );
            ApplyPending();
            IsEndUnknown = true;
        }
        else if (_pending.Count == 0 && isLast && end.HasLaterBatch(Batch + 1))
        {
            // For example, the disk lost the write. Only the start of a later batch shows that the missing batch
            // existed.
            ReportDamage(
                Batch + 1,
                $"Batch {Batch + 1} is missing at the end of segment {SegmentName}, although a later batch was started."
            );
            IsEndUnknown = true;
        }
        else if (_pending.Count > 0 && isLast)
        {
            DropTorn(_pending[0].Header.Batch);
        }
        else if (_pending.Count > 0)
        {
            ApplyPending();
            _isPartial = true;
        }
    }

    private void DropTorn(ulong batch)
    {
        notes.Add(
            $"The last batch ({batch}) in segment {SegmentName} was cut short by a crash (torn write) and was never "
                + "acknowledged. "
                + $"Dropped {Math.Max(_pending.Count, 1)} records."
        );
        if (_pending.Count > 0)
        {
            (Sequence, Check) = _beforeBatch;
            _pending.Clear();
        }

        IsTorn = true;
        IsClean = false;
        _isPartial = false;
    }

    // Reports that records are missing from batches up to the given one.
    private void ReportDamage(ulong lastBatch, string note)
    {
        (IsDamaged, MayLackGroups, IsClean) = (true, true, false);
        notes.Add(note);
        groups.OnDamage(lastBatch);
    }

    private void ApplyPending()
    {
        foreach ((RecordHeader header, long at, bool isBodyIntact) in _pending)
        {
            Apply(header, at, isBodyIntact);
        }

        _pending.Clear();
    }

    private void Apply(in RecordHeader header, long at, bool isBodyIntact)
    {
        if (!isBodyIntact)
        {
            ReportMissing(
                $"Segment {SegmentName} is corrupt at byte {at + RecordHeader.Size}: "
                    + $"the body of record {header} failed "
                    + "verification."
            );
        }

        ReadOnlySpan<byte> body = Image.Body(at, header);
        ulong before = header.Sequence - 1;
        switch (header.Kind)
        {
            case RecordKind.Command or RecordKind.NoOp or RecordKind.Membership:
                CountEntry();
                groups
                    .Of(header.Group, before)
                    .Append(header, Image.Number, at, body, isBodyIntact || Planted.BodyNotChecked);
                break;
            case RecordKind.Truncate:
                groups.Of(header.Group, before).Truncate(header.Index);
                break;
            case RecordKind.Start:
                groups.Of(header.Group, before).BeginAt(header, body, isBodyIntact);
                break;
            case RecordKind.Runs when isBodyIntact:
                groups.Of(header.Group, header.Index).ApplyRuns(header.Index, body);
                break;
            case RecordKind.Retire when header.IsHistory && isBodyIntact:
                groups.Of(header.Group, before).Log.History = TermHistory.Read(body) ?? TermHistory.Empty;
                break;
            case RecordKind.Segments:
                MayLackGroups |= (header.Flags & RecordFlags.LacksGroups) != 0;
                break;
            case RecordKind.Remove:
                groups.Remove(header.Group);
                break;
            case RecordKind.End when isBodyIntact:
                groups.ApplyRows(body);
                break;
            case RecordKind.End:
                ReportDamage(
                    header.Batch,
                    $"The end record of batch {header.Batch} is corrupt, so the state of the affected groups can be "
                        + "recovered only from the next batch."
                );
                break;
            default:
                break;
        }
    }
}
