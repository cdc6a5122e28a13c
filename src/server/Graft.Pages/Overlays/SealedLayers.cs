using System.Runtime.InteropServices;

namespace Graft.Pages;

/// <summary>The file after the last sealed layer of a <see cref="PageOverlay"/>.</summary>
/// <remarks>Earlier layers are never read, so only the newest copy of each page is kept.</remarks>
internal sealed class SealedLayers(IPageSource source, PagePool pool, int recentPages) : IPageSource
{
    private readonly Dictionary<uint, (PageCopy Copy, long Layer)> _copies = [];
    private readonly Queue<(uint Page, long Layer)> _writes = new();
    private readonly Queue<Layer> _layers = new();
    private IPageSource _source = source;
    private RecentPages? _recent;

    // The last layer that the source includes, and the file after that layer.
    private Layer _included = new(0, source.PageCount, source.Checksum, source.PageCount);

    // Later pages of the source were truncated, and are zeros unless a layer has a copy.
    private uint _sourcePages = source.PageCount;

    public int PageSize { get; } = source.PageSize;

    public uint PageCount { get; private set; } = source.PageCount;

    public ulong Checksum { get; private set; } = source.Checksum;

    private long OpenLayer => _included.Number + _layers.Count + 1;

    public ulong Read(uint page, Span<byte> destination)
    {
        if (page > _sourcePages || _copies.ContainsKey(page))
        {
            return ReadUncached(page, destination);
        }

        (_recent ??= new RecentPages(recentPages)).Read(_source, page, out ulong hash).CopyTo(destination);
        return hash;
    }

    /// <summary>Reads a page that is unlikely to be read again soon.</summary>
    internal ulong ReadUncached(uint page, Span<byte> destination)
    {
        if (_copies.TryGetValue(page, out (PageCopy Copy, long Layer) newest))
        {
            return pool.Read(page, newest.Copy, destination);
        }

        if (page <= _sourcePages)
        {
            return _source.Read(page, destination);
        }

        destination.Clear();
        return PageHash.Of(page, destination);
    }

    /// <summary>Returns a page's hash. The buffer may be overwritten.</summary>
    internal ulong HashOf(uint page, Span<byte> buffer) =>
        _copies.TryGetValue(page, out (PageCopy Copy, long Layer) newest) ? newest.Copy.Hash : Read(page, buffer);

    /// <summary>Adds a layer, and takes ownership of its copies.</summary>
    /// <param name="copies">The pages that the layer wrote.</param>
    /// <param name="keptPages">The lowest page count while the layer was open.</param>
    /// <param name="pageCount">The page count after the layer.</param>
    /// <param name="checksum">The checksum after the layer.</param>
    /// <returns>The layer's number.</returns>
    internal long Add(Dictionary<uint, PageCopy> copies, uint keptPages, uint pageCount, ulong checksum)
    {
        long number = OpenLayer;
        for (uint page = PageCount; page > keptPages; page--)
        {
            Free(page);
        }

        foreach ((uint page, PageCopy copy) in copies)
        {
            Free(page);
            _copies.Add(page, (copy, number));
            _writes.Enqueue((page, number));
        }

        _layers.Enqueue(new Layer(number, pageCount, checksum, keptPages));
        (PageCount, Checksum, _sourcePages) = (pageCount, checksum, Math.Min(_sourcePages, keptPages));
        return number;
    }

    /// <inheritdoc cref="PageOverlay.Rebase"/>
    internal void Rebase(IPageSource newer, long layer)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(layer, _included.Number);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(layer, OpenLayer);
        Layer expected = _included;
        uint sourcePages = newer.PageCount;
        foreach (Layer candidate in _layers)
        {
            expected = candidate.Number == layer ? candidate : expected;
            sourcePages = candidate.Number > layer ? Math.Min(sourcePages, candidate.KeptPages) : sourcePages;
        }

        if ((newer.PageSize, newer.PageCount, newer.Checksum) != (PageSize, expected.PageCount, expected.Checksum))
        {
            throw new InvalidDataException(
                $"The committed file has {newer.PageCount} pages and the checksum {newer.Checksum:x16}, but its "
                    + $"execution produced {expected.PageCount} pages and the checksum {expected.Checksum:x16}."
            );
        }

        while (_layers.TryPeek(out Layer first) && first.Number <= layer)
        {
            _layers.Dequeue();
        }

        while (_writes.TryPeek(out (uint Page, long Layer) write) && write.Layer <= layer)
        {
            _writes.Dequeue();
            if (_copies.TryGetValue(write.Page, out (PageCopy Copy, long Layer) newest) && newest.Layer <= layer)
            {
                Free(write.Page);
            }
        }

        (_source, _included, _sourcePages) = (newer, expected, sourcePages);
        _recent?.Clear();
    }

    private void Free(uint page)
    {
        if (_copies.Remove(page, out (PageCopy Copy, long Layer) removed))
        {
            pool.Free(removed.Copy);
        }
    }

    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Layer(long Number, uint PageCount, ulong Checksum, uint KeptPages);
}
