using System.Runtime.InteropServices;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>
/// Frees disk space: moves pages from the journal into the base files, and deletes retired generations. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// A fold up to version V overwrites only pages that have a frame up to V, and every reader, being at V or later, finds
/// that frame first. So readers never see a page of a base file change, and recovery ignores a torn one.
/// </remarks>
internal sealed class Folder(StoreParts parts)
{
    private const int RunBytes = 256 << 10;
    private const long WritebackBytes = 4 << 20;

    // An abandoned fold fills the disk for a moment, so it isn't repeated at every periodic check.
    private const int ChecksSkippedWhenFull = 30;

    private int _checksToSkip;

    /// <summary>Folds all segments that are durable and that no pin needs, if that frees enough.</summary>
    /// <param name="footprintMin">The least amount worth folding; zero if space is needed now.</param>
    internal void Run(long footprintMin)
    {
        long oldest = Math.Min(parts.Flusher.Version, parts.Versions.FindOldest());
        while (parts.Generations.TakeRetired(oldest) is { } retired)
        {
            Delete(retired);
        }

        // The head of the next segment must be durable, because recovery will start there.
        uint end = parts.Flusher.Segment;
        ReadOnlySpan<Segment> segments = parts.Index.Segments;
        int count = 0;
        long footprint = 0;
        while (segments[count].Number < end && (segments[count].LastState.Version <= oldest || Planted.FoldIgnoresPins))
        {
            footprint += segments[count++].Footprint;
        }

        if (count == 0 || footprint < footprintMin || (footprintMin > 0 && _checksToSkip-- > 0))
        {
            return;
        }

        _checksToSkip =
            TryFold(segments[..count]) || (count > 1 && TryFoldEach(segments[..count])) ? 0 : ChecksSkippedWhenFull;
    }

    /// <summary>
    /// Cancels the pins that retain the oldest retired generation or segment. Has no effect if that can be freed
    /// already, so queries are canceled only as a last resort.
    /// </summary>
    internal void CancelOldestPins()
    {
        Segment first = parts.Index.Segments[0];
        long version = Math.Min(
            parts.Generations.FindOldestRetirement() ?? long.MaxValue,
            first.Number < parts.Flusher.Segment ? first.LastState.Version : long.MaxValue
        );
        if (version <= parts.Flusher.Version)
        {
            parts.Versions.CancelBefore(version);
        }
    }

    // A base file may grow by as much as the folded segments, so a nearly full disk must get each one back in turn.
    private bool TryFoldEach(ReadOnlySpan<Segment> segments)
    {
        while (!segments.IsEmpty && TryFold(segments[..1]))
        {
            segments = segments[1..];
        }

        return segments.IsEmpty;
    }

    // Returns false if the base files need more space than the disk has.
    private bool TryFold(ReadOnlySpan<Segment> segments)
    {
        StoreState state = segments[^1].LastState;
        Dictionary<ulong, List<(uint Page, ulong Link)>> changes = CollectChanges(segments, state);
        List<(Generation Generation, long Length)> begun = [];
        try
        {
            foreach (FileState file in state.Files)
            {
                if (parts.Generations.Find(file.Generation) is { } generation && !IsFolded(generation, file, changes))
                {
                    begun.Add((generation, generation.Pages.Length));
                    FoldFile(generation, file, CollectionsMarshal.AsSpan(changes[file.Generation]), segments);
                }
            }
        }
        catch (DiskException failure) when (StoreDirectory.IsFull(failure))
        {
            // The journal still holds the added pages, and the log needs the space for the writes that free more.
            foreach ((Generation generation, long length) in begun)
            {
                generation.Pages.SetLength(Math.Min(length, generation.Pages.Length));
            }

            return false;
        }
        finally
        {
            begun.ForEach(static each => each.Generation.OwnStatus = each.Generation.ReadStatus());
        }

        DeleteSegments(segments);
        return true;
    }

    private void DeleteSegments(ReadOnlySpan<Segment> segments)
    {
        parts.Flusher.StartAt(segments[^1].Number + 1);
        parts.Index.RemoveOldest(segments.Length);
        foreach (Segment segment in segments)
        {
            segment.Dispose();
        }

        foreach (Segment segment in segments)
        {
            parts.Directory.Delete(StoreNames.Segment(segment.Number));
        }
    }

    private static bool IsFolded(
        Generation generation,
        FileState file,
        Dictionary<ulong, List<(uint, ulong)>> changes
    ) => changes[file.Generation].Count == 0 && generation.Pages.Length == file.Bytes;

    // Lists the frames of each file in the state, ordered by page and then by age.
    private static Dictionary<ulong, List<(uint Page, ulong Link)>> CollectChanges(
        ReadOnlySpan<Segment> segments,
        StoreState state
    )
    {
        var changes = state.Files.ToDictionary(static file => file.Generation, static _ => new List<(uint, ulong)>());
        foreach (Segment segment in segments)
        {
            foreach (int slot in segment.Frames.LiveSlots())
            {
                ref readonly Frame frame = ref segment.Frames[slot];
                changes.GetValueOrDefault(frame.Generation)?.Add((frame.Page, Frame.Link(segment.Number, slot)));
            }
        }

        foreach (List<(uint, ulong)> frames in changes.Values)
        {
            frames.Sort();
        }

        return changes;
    }

    private void FoldFile(
        Generation generation,
        FileState file,
        Span<(uint Page, ulong Link)> frames,
        ReadOnlySpan<Segment> segments
    )
    {
        // Keep the newest frame of each page that still exists.
        int count = 0;
        for (int i = 0; i < frames.Length && frames[i].Page <= file.PageCount; i++)
        {
            if (i + 1 == frames.Length || frames[i + 1].Page != frames[i].Page)
            {
                frames[count++] = frames[i];
            }
        }

        WritePages(generation, frames[..count], segments);
        generation.Hashes.Save(file.PageCount);
        generation.SetPageCount(file.PageCount);
        if (!Planted.FoldedPagesNotFlushed)
        {
            generation.Flush();
        }
    }

    private void WritePages(
        Generation generation,
        ReadOnlySpan<(uint Page, ulong Link)> frames,
        ReadOnlySpan<Segment> segments
    )
    {
        byte[] run = StorageBuffers.Pool.Rent(RunBytes);
        int runBytes = 0;
        long writebackOffset = 0;
        long writebackBytes = 0;
        for (int i = 0; i < frames.Length; i++)
        {
            (uint page, ulong link) = frames[i];
            Segment segment = segments[(int)(Frame.SegmentOf(link) - segments[0].Number)];
            ref readonly Frame frame = ref segment.Frames[Frame.SlotOf(link)];
            var location = new PageLocation(link, segment, frame.Offset, frame.Hash, frame.Patch);
            if (!PageReader.TryReadAt(generation, page, location, run.AsSpan(runBytes, generation.PageSize)))
            {
                throw parts.Reader.Damaged(generation, page, segment);
            }

            generation.Hashes[page] = frame.Hash;
            runBytes += generation.PageSize;
            if (runBytes < RunBytes && i + 1 < frames.Length && frames[i + 1].Page == page + 1)
            {
                continue;
            }

            parts.Health.ThrowIfUnusable();
            long end = generation.OffsetOf(page) + generation.PageSize;
            generation.Pages.Write(run.AsSpan(0, runBytes), end - runBytes);
            writebackBytes += runBytes;
            runBytes = 0;
            if (writebackBytes >= WritebackBytes)
            {
                generation.Pages.BeginFlush(writebackOffset, end - writebackOffset);
                (writebackOffset, writebackBytes) = (end, 0);
            }
        }

        StorageBuffers.Pool.Return(run);
    }

    private void Delete(RetiredGeneration retired)
    {
        if (retired.SetAside)
        {
            SetAside(retired);
        }

        parts.Generations.Remove(retired.Generation);
        retired.Generation.DeleteFiles(parts.Directory);
    }

    // Completes the base file from the journal, so that it is a plain database file, and renames it.
    private void SetAside(RetiredGeneration retired)
    {
        Generation generation = retired.Generation;
        Span<byte> image = new byte[generation.PageSize];
        try
        {
            for (long number = 1; number <= retired.PageCount; number++)
            {
                uint page = (uint)number;
                PageLocation location = parts.Index.Locate(generation, page, retired.Version - 1);
                if (location.Segment is not null && PageReader.TryReadAt(generation, page, location, image))
                {
                    generation.Pages.Write(image, generation.OffsetOf(page));
                }
            }

            generation.SetPageCount(retired.PageCount);
            generation.Dispose();
            parts.Directory.Rename(StoreNames.Base(generation.Number), StoreNames.Wrong);
        }
        catch (DiskException)
        {
            // The copy serves only for diagnosis, so losing it must not stop the store.
        }
    }
}
