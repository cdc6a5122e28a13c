using Graft.Storage;

namespace Graft.Pages;

/// <summary>Rebuilds the index, the state and the rows from the journal, up to the last intact commit.</summary>
internal sealed class JournalRecovery(
    StoreDirectory directory,
    StoreHealth health,
    JournalIndex index,
    GenerationSet generations,
    RowTable rows,
    PageStoreOptions options
)
{
    // Includes generations that were replaced later, whose files may be gone.
    private readonly Dictionary<ulong, Generation> _mentioned = [];
    private CommitPoint? _last;
    private string? _readError;

    /// <summary>
    /// Replays the journal, cuts off its incomplete end, and opens the base files of the last commit.
    /// </summary>
    /// <exception cref="PageStoreException">Durable data is missing or damaged.</exception>
    internal CommitPoint Run(JournalExtent durable)
    {
        for (uint number = durable.FirstSegment; directory.Contains(StoreNames.Segment(number)); number++)
        {
            if (!TryReplay(number, durable))
            {
                break;
            }
        }

        // Ending here would silently undo commits that were reported as durable, and may already be partly folded.
        if (_last is not { } last || durable.Includes(last.Segment.Number, last.Length))
        {
            throw health.GiveUp(
                $"{directory.PathOf(StoreNames.Segment(_last?.Segment.Number ?? durable.FirstSegment))} is damaged "
                    + $"after offset {_last?.Length ?? 0}, or a segment is missing."
                    + (_readError is null ? "" : $" {_readError}")
            );
        }

        foreach (FileState file in last.State.Files)
        {
            OpenBase(file, last.State.Version);
        }

        if (last.Segment.File.Length != last.Length)
        {
            directory.Retry(() => last.Segment.File.SetLength(last.Length));
        }

        return last;
    }

    private bool TryReplay(uint number, JournalExtent durable)
    {
        var segment = new Segment(number, directory.Open(StoreNames.Segment(number)));
        bool isIndexed = false;
        try
        {
            segment.FlushHandle = directory.Open(StoreNames.Segment(number));
            var reader = new SegmentReader(segment);
            if (!TryRead(reader, number, durable) || reader.Kind != RecordKind.Head)
            {
                return false;
            }

            // If the previous segment lost its end, this segment continues a commit that no longer exists.
            var head = new FieldReader(reader.Fields);
            ulong previous = head.UInt64();
            if (_last is { } last && last.Checksum != previous)
            {
                return false;
            }

            index.Add(segment);
            isIndexed = true;
            Commit(segment, reader, ref head);
            while (TryRead(reader, number, durable) && (durable.Includes(number, reader.Start) || !AddsFile(reader)))
            {
                Replay(segment, reader);
            }

            int committed = _last!.Value.Frames;
            JournalIndex.RemoveFrames(segment, committed, _mentioned.GetValueOrDefault);
            _last = _last.Value with { Frames = segment.Frames.Count };
            return true;
        }
        finally
        {
            if (!isIndexed)
            {
                segment.Dispose();
            }
        }
    }

    // Durable images are not read here. They are verified when they are used, like the pages of a base file.
    private bool TryRead(SegmentReader reader, uint segment, JournalExtent durable)
    {
        try
        {
            return reader.MoveNext()
                && (durable.Includes(segment, reader.Start) || reader.TryVerifyAndRewrite(directory));
        }
        catch (DiskException failure) when (StoreHealth.IsUnreadable(failure))
        {
            // Treated like a torn record, which is corruption only within the durable extent.
            _readError = failure.Message;
            return false;
        }
    }

    // A new base file is fsynced by the flush that makes its first commit durable. Before that, the file may be torn,
    // so the commit counts as torn too.
    private bool AddsFile(SegmentReader reader)
    {
        if (reader.Kind != RecordKind.Commit)
        {
            return false;
        }

        var fields = new FieldReader(reader.Fields);
        for (int count = fields.Int32(); count > 0; count--)
        {
            PageEntry.Read(ref fields);
        }

        IEnumerable<ulong> before = _last!.Value.State.Files.Select(static file => file.Generation);
        return StoreState.Read(ref fields).Files.Select(static file => file.Generation).Except(before).Any();
    }

    private void Replay(Segment segment, SegmentReader reader)
    {
        var fields = new FieldReader(reader.Fields);
        long version = segment.LastState.Version + 1;
        for (int count = fields.Int32(); count > 0; count--)
        {
            var entry = PageEntry.Read(ref fields);
            JournalIndex.AddFrame(
                segment,
                Mention(entry.Generation, entry.PageSize),
                entry,
                reader.BodyOffset,
                version
            );
        }

        if (reader.Kind == RecordKind.Commit)
        {
            Commit(segment, reader, ref fields);
        }
    }

    private void Commit(Segment segment, SegmentReader reader, ref FieldReader fields)
    {
        var state = StoreState.Read(ref fields);
        rows.ReadChanges(ref fields);
        foreach (FileState file in state.Files)
        {
            Mention(file.Generation, file.PageSize);
        }

        (segment.Length, segment.LastState, segment.Expected) = (reader.End, state, new(reader.Start, reader.Checksum));
        _last = new CommitPoint(segment, reader.End, segment.Expected, segment.Frames.Count, state, Position: 0);
    }

    private Generation Mention(ulong number, int pageSize)
    {
        if (!_mentioned.TryGetValue(number, out Generation? generation))
        {
            _mentioned[number] = generation = new Generation(number, pageSize, options);
            generations.Reserve(number);
        }

        return generation;
    }

    private void OpenBase(FileState file, long version)
    {
        Generation generation = _mentioned[file.Generation];
        generations.Add(generation);
        ulong checksum = 0;
        try
        {
            generation.OpenFiles(directory);
            generation.Hashes.Scan(file.PageCount);

            // Ties the hash file, and through it the base file, to the journal's last commit.
            for (long page = 1; page <= file.PageCount; page++)
            {
                checksum = unchecked(checksum + index.Locate(generation, (uint)page, version).Hash);
            }
        }
        catch (DiskException failure) when (failure.Error == DiskError.NotFound || StoreHealth.IsUnreadable(failure))
        {
            throw health.GiveUp(failure.Message, failure);
        }

        if (checksum != file.Checksum)
        {
            throw health.GiveUp(
                $"{directory.PathOf(StoreNames.Hashes(file.Generation))} does not match the checksum in the journal."
            );
        }
    }
}
