namespace Graft.Pages;

/// <summary>The journal's segments, and the lookup of a page in them.</summary>
/// <remarks>
/// The frames of a page form a chain from <see cref="Generation.Newest"/> to ever older frames. Folding never edits a
/// chain: a link into a segment that is gone means that the page is in the base file.
/// </remarks>
internal sealed class JournalIndex : IDisposable
{
    private readonly Lock _changing = new();
    private volatile Segment[] _segments = [];

    /// <summary>The segments, oldest first, with consecutive numbers.</summary>
    internal ReadOnlySpan<Segment> Segments => _segments;

    internal long Bytes => _segments.Sum(static segment => segment.Length);

    /// <summary>The size of the segments that are no longer written.</summary>
    internal long ClosedBytes => _segments.SkipLast(1).Sum(static segment => segment.Length);

    /// <summary>Adds a frame to a segment, and makes it the newest of its page. Called by the writer.</summary>
    internal static ulong AddFrame(Segment segment, Generation generation, in PageEntry entry, long body, long version)
    {
        long offset = entry.Offset == PageEntry.Zeros ? PageEntry.Zeros : body + entry.Offset;
        int patch = 0;
        if (entry.Anchor != 0)
        {
            (offset, patch) = (entry.Anchor, (int)offset);
            segment.PatchedBytes += entry.PageSize;
        }

        var frame = new Frame(
            generation.Number,
            entry.Page,
            patch,
            version,
            offset,
            entry.Hash,
            generation.Newest[entry.Page]
        );
        return generation.Newest[entry.Page] = Frame.Link(segment.Number, segment.Frames.Add(frame));
    }

    /// <summary>Unlinks the frames of a segment from a slot on. Called by the writer.</summary>
    internal static void RemoveFrames(Segment segment, int start, Func<ulong, Generation?> generations)
    {
        Generation? generation = null;
        for (int slot = segment.Frames.Count - 1; slot >= start; slot--)
        {
            ref readonly Frame frame = ref segment.Frames[slot];
            generation = generation?.Number == frame.Generation ? generation : generations(frame.Generation);
            generation?.Newest[frame.Page] = frame.Older;
        }

        segment.Frames.MarkRolledBack(start);
    }

    public void Dispose()
    {
        foreach (Segment segment in _segments)
        {
            segment.Dispose();
        }
    }

    internal void Add(Segment segment)
    {
        lock (_changing)
        {
            _segments = [.. _segments, segment];
        }
    }

    /// <summary>Removes the oldest segments, whose pages and hashes must be in the base files.</summary>
    internal void RemoveOldest(int count)
    {
        lock (_changing)
        {
            _segments = _segments[count..];
        }
    }

    /// <summary>Finds a page as of a version, which must not be older than the last fold.</summary>
    /// <remarks>Takes no lock, unless the hash must be read from the <see cref="HashFile"/>, which can fail.</remarks>
    internal PageLocation Locate(Generation generation, uint page, long version)
    {
        // In this order, so that the list includes the segment of the newest frame.
        ulong link = generation.Newest[page];
        Segment[] segments = _segments;

        uint first = segments[0].Number;
        while (Frame.SegmentOf(link) >= first)
        {
            Segment segment = segments[Frame.SegmentOf(link) - first];
            ref readonly Frame frame = ref segment.Frames[Frame.SlotOf(link)];
            if (frame.Version <= version)
            {
                return new PageLocation(link, segment, frame.Offset, frame.Hash, frame.Patch);
            }

            link = frame.Older;
        }

        return new PageLocation(link, null, generation.OffsetOf(page), generation.Hashes[page]);
    }
}
