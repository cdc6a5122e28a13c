using Graft.Storage;

namespace Graft.Pages;

/// <summary>
/// Reads pages from the cache, the journal or a base file. Verifies every page that comes from disk, and gives up the
/// store if one is damaged. Thread-safe.
/// </summary>
internal sealed class PageReader(StoreDirectory directory, StoreHealth health, JournalIndex index, PageCache cache)
{
    private const long Uncommitted = long.MaxValue;

    /// <summary>Reads a page of a pinned version.</summary>
    /// <returns>The page's hash.</returns>
    internal ulong Read(PageVersion version, Generation generation, uint page, Span<byte> destination)
    {
        health.ThrowIfUnusable();
        PageLocation location = Locate(version, generation, page);
        bool isCached = cache.TryRead(generation, page, location.Link, destination);
        if (!isCached)
        {
            ReadFromDisk(version, generation, page, location, destination);
        }

        // Checked last: once a version is closed, a fold may have put newer contents in the page's place.
        version.ThrowIfClosed();
        if (!isCached)
        {
            cache.Add(generation, page, location.Link, destination);
        }

        return location.Hash;
    }

    /// <summary>
    /// Reads consecutive pages of a pinned version from disk, with one call per run in the base file.
    /// </summary>
    internal void ReadMany(PageVersion version, Generation generation, uint first, Span<byte> destination)
    {
        health.ThrowIfUnusable();
        int size = generation.PageSize;
        int count = destination.Length / size;
        for (int done = 0; done < count; )
        {
            uint page = first + (uint)done;
            int run = 0;
            while (done + run < count && Locate(version, generation, page + (uint)run).Segment is null)
            {
                run++;
            }

            Span<byte> bytes = destination.Slice(done * size, Math.Max(run, 1) * size);
            if (run == 0)
            {
                ReadFromDisk(version, generation, page, Locate(version, generation, page), bytes);
            }
            else
            {
                ReadBaseRun(version, generation, page, bytes);
            }

            done += bytes.Length / size;
        }

        version.ThrowIfClosed();
    }

    /// <summary>Reads a page for the writer, which also sees the pages that it has spilled.</summary>
    /// <returns>The page's hash.</returns>
    internal ulong ReadUncommitted(Generation generation, uint page, Span<byte> destination)
    {
        PageLocation location = Locate(null, generation, page);
        if (!cache.TryRead(generation, page, location.Link, destination))
        {
            ReadFromDisk(null, generation, page, location, destination);
        }

        return location.Hash;
    }

    /// <summary>Returns the hash of the page that <see cref="ReadUncommitted"/> would read.</summary>
    internal ulong HashUncommitted(Generation generation, uint page) => Locate(null, generation, page).Hash;

    /// <summary>Reads a page from a location that cannot be folded during the call.</summary>
    /// <returns>False if the page is damaged.</returns>
    internal static bool TryReadAt(Generation generation, uint page, PageLocation location, Span<byte> destination)
    {
        if (location.Offset == PageEntry.Zeros)
        {
            destination.Clear();
            return true;
        }

        IDiskFile file = location.Segment?.File ?? generation.Pages;
        return file.TryReadFully(destination, location.Offset)
            && (location.Patch == 0 || PagePatch.TryApply(file, location.Patch, destination))
            && PageHash.Of(page, destination) == location.Hash;
    }

    /// <summary>Gives up the store because of a damaged page, and returns the exception to throw.</summary>
    internal PageStoreException Damaged(Generation generation, uint page, Segment? segment) =>
        health.GiveUp(
            $"Page {page} in "
                + directory.PathOf(
                    segment is null ? StoreNames.Base(generation.Number) : StoreNames.Segment(segment.Number)
                )
                + " does not match its hash."
        );

    private PageLocation Locate(PageVersion? version, Generation generation, uint page)
    {
        try
        {
            return index.Locate(generation, page, version?.Number ?? Uncommitted);
        }
        catch (ObjectDisposedException) when (version is { IsClosed: true })
        {
            throw new PinCanceledException();
        }
        catch (DiskException failure)
        {
            // A retired file may be truncated once its readers are canceled.
            version?.ThrowIfClosed();
            throw health.Fail(failure);
        }
    }

    private void ReadFromDisk(
        PageVersion? version,
        Generation generation,
        uint page,
        PageLocation location,
        Span<byte> destination
    )
    {
        try
        {
            if (!TryReadAt(generation, page, location, destination))
            {
                version?.ThrowIfClosed();
                throw Damaged(generation, page, location.Segment);
            }
        }
        catch (ObjectDisposedException) when (location.Segment is { IsClosed: true } && health.IsUsable)
        {
            // The segment was folded after the lookup, so the same contents are now in the base file.
            PageLocation folded = new(location.Link, null, generation.OffsetOf(page), location.Hash);
            ReadFromDisk(version, generation, page, folded, destination);
        }
        catch (ObjectDisposedException) when (version is { IsClosed: true })
        {
            throw new PinCanceledException();
        }
        catch (DiskException failure)
        {
            throw health.Fail(failure);
        }
    }

    private void ReadBaseRun(PageVersion version, Generation generation, uint first, Span<byte> destination)
    {
        int read;
        try
        {
            read = generation.Pages.ReadAll(destination, generation.OffsetOf(first));
        }
        catch (ObjectDisposedException) when (version.IsClosed)
        {
            throw new PinCanceledException();
        }
        catch (DiskException failure)
        {
            throw health.Fail(failure);
        }

        int size = generation.PageSize;
        for (int offset = 0; offset < destination.Length; offset += size)
        {
            uint page = first + (uint)(offset / size);
            if (
                offset + size > read
                || PageHash.Of(page, destination.Slice(offset, size)) != Locate(version, generation, page).Hash
            )
            {
                version.ThrowIfClosed();
                throw Damaged(generation, page, null);
            }
        }
    }
}
