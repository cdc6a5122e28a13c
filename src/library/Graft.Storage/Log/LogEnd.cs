using System.Buffers.Binary;

namespace Graft.Storage;

/// <summary>Finds the segments at the end of a log, and any evidence that later batches were started.</summary>
internal sealed class LogEnd(SegmentFiles files)
{
    // The highest batch number in the segments after the current one, or after the log's end.
    private ulong _laterBatch;

    /// <summary>
    /// Whether the only evidence that a batch was durable, and is therefore corrupt rather than torn, is in an
    /// otherwise unneeded segment.
    /// </summary>
    internal bool IsProvenBehindEnd { get; private set; }

    private SegmentImage Image => files.Image;

    /// <summary>
    /// Reads segments from newest to oldest, stopping at the first segment with an intact first batch.
    /// </summary>
    /// <remarks>
    /// An intact first batch fully describes the earlier log. Later segments are included only if their first batch is
    /// corrupt. A segment whose first batch was never completed contains nothing that was acknowledged.
    /// </remarks>
    /// <param name="all">All segments.</param>
    /// <param name="named">
    /// The older segments that are still needed, each with the sequence number of its last valid record.
    /// </param>
    /// <returns>The segments at the end of the log, oldest first.</returns>
    internal List<ulong> Find(SortedDictionary<ulong, IDiskFile> all, out SortedDictionary<ulong, ulong> named)
    {
        var end = new List<ulong>();
        var retired = new SortedSet<ulong>();
        named = [];
        foreach ((ulong number, IDiskFile file) in all.Reverse())
        {
            files.Load(number, file);
            bool isWhole = TryReadFirstBatch(out SortedDictionary<ulong, ulong>? older);
            long first = Image.Find(SegmentHeader.Size, 0);
            if (isWhole || (first >= 0 && HasLaterBatch(LowestBatch(first))))
            {
                end.Insert(0, number);
                AddRetired(retired);
            }

            if (isWhole)
            {
                named = older!;
                break;
            }

            // This segment was started only after all older ones were durable.
            _laterBatch = Math.Max(_laterBatch, Image.HighestBatch());
        }

        foreach (ulong number in retired)
        {
            named.Remove(number);
        }

        return end;
    }

    /// <summary>
    /// Returns the sequence and batch numbers of a segment's first readable record, or null if there is none.
    /// </summary>
    /// <remarks>
    /// Loads the whole segment only if its first record is unreadable, to avoid reading every segment twice.
    /// </remarks>
    internal (ulong Sequence, ulong Batch)? FirstOf(ulong number, IDiskFile file)
    {
        if (Image.TryReadFirst(number, file, out RecordHeader header))
        {
            return (header.Sequence, header.Batch);
        }

        files.Load(number, file);
        long first = Image.Find(SegmentHeader.Size, 0);
        return first >= 0 && Image.TryRead(first, out header) ? (header.Sequence, header.Batch) : null;
    }

    /// <summary>Whether a later batch was started, which proves that the given batch was durable.</summary>
    /// <remarks>
    /// The proof holds wherever the later batch was written, and even if that batch was never completed.
    /// </remarks>
    internal bool HasLaterBatch(ulong batch)
    {
        if (Planted.RotTakenForTorn || Math.Max(Image.HighestBatch(), _laterBatch) <= batch)
        {
            return false;
        }

        IsProvenBehindEnd |= Image.HighestBatch() <= batch;
        return true;
    }

    private bool TryReadFirstBatch(out SortedDictionary<ulong, ulong>? named)
    {
        named = null;
        long at = SegmentHeader.Size;
        ulong records = 0;
        ulong sequence = 0;
        uint check = 0;
        while (Image.TryRead(at, out RecordHeader header) && Image.IsBodyIntact(at, header))
        {
            bool follows =
                records > 0
                    ? header.Sequence == sequence + 1 && header.Previous == check
                    : header.Kind == RecordKind.Segments;
            if (!follows)
            {
                return false;
            }

            records++;
            (sequence, check) = (header.Sequence, header.Check);
            if (header.Kind == RecordKind.Segments)
            {
                named = ReadNamed(Image.Body(at, header));
            }

            at += header.Extent;
            if (header.Kind == RecordKind.End)
            {
                return header.Index == records;
            }
        }

        return false;
    }

    private static SortedDictionary<ulong, ulong> ReadNamed(ReadOnlySpan<byte> body)
    {
        var named = new SortedDictionary<ulong, ulong>();
        for (int i = 0; i + WriteAheadLog.NamedSegmentSize <= body.Length; i += WriteAheadLog.NamedSegmentSize)
        {
            named[BinaryPrimitives.ReadUInt64LittleEndian(body[i..])] = BinaryPrimitives.ReadUInt64LittleEndian(
                body[(i + sizeof(ulong))..]
            );
        }

        return named;
    }

    // A segment's file may be deleted or reused once the batch with the retire record is durable, that is, complete or
    // followed by another batch.
    private void AddRetired(SortedSet<ulong> all)
    {
        ulong whole = 0;
        var retired = new List<(ulong Batch, ulong Segment)>();
        for (long at = SegmentHeader.Size; (at = Image.Find(at, 0)) >= 0; )
        {
            Image.TryRead(at, out RecordHeader header);
            whole = Math.Max(whole, header.Kind == RecordKind.End ? header.Batch : header.Batch - 1);
            if (header.Kind == RecordKind.Retire)
            {
                retired.Add((header.Batch, header.Index));
            }

            at += header.Extent;
        }

        foreach ((ulong batch, ulong segment) in retired)
        {
            if (batch <= whole && !Planted.RetirementIgnored)
            {
                all.Add(segment);
            }
        }
    }

    private ulong LowestBatch(long from)
    {
        ulong lowest = ulong.MaxValue;
        for (long at = from; (at = Image.Find(at, 0)) >= 0; )
        {
            Image.TryRead(at, out RecordHeader header);
            lowest = Math.Min(lowest, header.Batch);
            at += RecordHeader.Size;
        }

        return lowest;
    }
}
