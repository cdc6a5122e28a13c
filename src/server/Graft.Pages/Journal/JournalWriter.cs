using Graft.Storage;

namespace Graft.Pages;

/// <summary>Appends records to the newest segment. Used by one thread, except for <see cref="LastCommit"/>.</summary>
internal sealed class JournalWriter(StoreDirectory directory, JournalIndex index, CommitPoint committed)
{
    private const long WritebackBytes = 4 << 20;

    private readonly Lock _publishing = new();
    private readonly ReadOnlyMemory<byte>[] _pieces = new ReadOnlyMemory<byte>[2];
    private CommitPoint _committed = committed;
    private ulong _checksum = committed.Checksum;
    private long _writebackOffset = committed.Length;
    private long _headBytes;
    private long _lastRecordStart;

    /// <summary>The builder of the next record.</summary>
    internal RecordBuilder Record { get; } = new();

    /// <summary>The newest commit. Thread-safe.</summary>
    internal CommitPoint LastCommit
    {
        get
        {
            lock (_publishing)
            {
                return _committed;
            }
        }
    }

    internal Segment Active => _committed.Segment;

    /// <summary>The length of the records after the last commit.</summary>
    internal long SpilledBytes => Active.Length - _committed.Length;

    /// <summary>
    /// Creates a segment and writes its head, from which recovery can start without earlier segments.
    /// </summary>
    /// <param name="directory">The store's directory.</param>
    /// <param name="number">The segment's number.</param>
    /// <param name="previous">The last commit.</param>
    /// <param name="rows">The committed rows.</param>
    internal static CommitPoint CreateSegment(
        StoreDirectory directory,
        uint number,
        CommitPoint previous,
        RowTable rows
    )
    {
        var record = new RecordBuilder();
        record.Begin(RecordKind.Head);
        record.UInt64(previous.Checksum);
        previous.State.Write(record);
        rows.WriteAll(record);
        ReadOnlySpan<byte> head = record.Finish(0, number, out ulong checksum).Span;

        string name = StoreNames.Segment(number);
        var segment = new Segment(number, directory.CreateFile(name))
        {
            Length = head.Length,
            LastState = previous.State,
            Expected = new RecordMark(0, checksum),
        };
        try
        {
            segment.FlushHandle = directory.Open(name);
            directory.Write(segment.File, head, 0);
        }
        catch
        {
            segment.Dispose();
            throw;
        }

        return new(segment, head.Length, segment.Expected, 0, previous.State, previous.Position + head.Length);
    }

    /// <summary>Writes <see cref="Record"/> and a body with one call, waiting for space if necessary.</summary>
    /// <returns>The body's offset in the segment.</returns>
    internal long Append(ReadOnlyMemory<byte> body)
    {
        Segment segment = Active;
        (_pieces[0], _pieces[1]) = (Record.Finish(body.Length, _checksum, out _checksum), body);
        while (true)
        {
            try
            {
                segment.File.Write(_pieces.AsSpan(0, body.IsEmpty ? 1 : 2), segment.Length);
                break;
            }
            catch (DiskException failure) when (StoreDirectory.IsFull(failure))
            {
                directory.WaitForSpace(failure);
            }
        }

        _lastRecordStart = segment.Length;
        segment.Length += _pieces[0].Length + body.Length;
        _pieces[1] = default;
        if (segment.Length - _writebackOffset >= WritebackBytes)
        {
            // Only large transactions get here. One huge fsync would delay the fsyncs of the Raft log.
            segment.File.BeginFlush(_writebackOffset, segment.Length - _writebackOffset);
            _writebackOffset = segment.Length;
        }

        return segment.Length - body.Length;
    }

    /// <summary>Notes that the last record was a commit record, and that its frames have been indexed.</summary>
    internal void MarkCommitted(StoreState state)
    {
        (Active.LastState, _writebackOffset) = (state, Active.Length);
        var record = new RecordMark(_lastRecordStart, _checksum);
        Publish(new(Active, Active.Length, record, Active.Frames.Count, state, _committed.Position + SpilledBytes));
    }

    /// <summary>Removes the records and frames after the last commit.</summary>
    internal void RollBack(GenerationSet generations)
    {
        if (SpilledBytes == 0)
        {
            return;
        }

        JournalIndex.RemoveFrames(Active, _committed.Frames, generations.Find);
        Publish(_committed with { Frames = Active.Frames.Count });
        (Active.Length, _writebackOffset, _checksum) = (_committed.Length, _committed.Length, _committed.Checksum);
        directory.Retry(() => Active.File.SetLength(Active.Length));
    }

    /// <summary>
    /// Returns whether the segment has reached a size. Each head repeats all rows, so many rows lengthen the segments.
    /// </summary>
    internal bool IsFull(long segmentBytes) => Active.Footprint >= Math.Max(segmentBytes, 4 * _headBytes);

    /// <summary>Continues in a new segment. Nothing may have been spilled since the last commit.</summary>
    internal void StartSegment(RowTable rows)
    {
        CommitPoint head = CreateSegment(directory, Active.Number + 1, _committed, rows);
        index.Add(head.Segment);
        (_checksum, _writebackOffset, _headBytes) = (head.Checksum, head.Length, head.Length);
        Publish(head);
    }

    private void Publish(CommitPoint point)
    {
        lock (_publishing)
        {
            _committed = point;
        }
    }
}
