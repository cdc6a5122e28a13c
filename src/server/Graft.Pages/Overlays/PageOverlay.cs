namespace Graft.Pages;

/// <summary>
/// A private, writable view of a file that is never changed itself. Writes go to the open layer, which is either
/// discarded or sealed. Sealed layers remain until the overlay is rebased on a file that includes them.
/// </summary>
/// <remarks>
/// As <see cref="IPageChanges"/>, the overlay describes the open layer. A write that fails with
/// <see cref="ScratchFullException"/> leaves the sealed layers intact, so the overlay is usable after
/// <see cref="Discard"/>. The overlay never disposes a source. Not thread-safe.
/// </remarks>
internal sealed class PageOverlay : IPageFile, IPageChanges, IDisposable
{
    // Clearing a dictionary takes time proportional to its capacity, so a larger one is not kept for the next layer.
    private const int KeptCapacityMax = 512;

    private readonly PagePool _pool;
    private readonly SealedLayers _sealed;
    private readonly Dictionary<uint, PageCopy> _open = [];

    // The keys of _open. Sorted on demand.
    private readonly List<uint> _written = [];
    private bool _isSorted = true;

    // The lowest page count of the open layer. Later pages are zeros unless the open layer has a copy.
    private uint _keptPages;
    private ulong? _checksum;
    private byte[]? _buffer;

    // The page whose new contents are in _buffer, because Modify has returned that buffer; otherwise zero.
    private uint _lentPage;

    /// <summary>Creates an overlay without changes.</summary>
    /// <param name="source">The underlying file. It must stay readable until it is replaced by a rebase.</param>
    /// <param name="newScratch">Creates a file for the pages beyond the memory limit.</param>
    /// <param name="memoryBytesMax">The memory limit for the pages of all layers.</param>
    /// <param name="shared">A further limit that applies to many overlays together, or null.</param>
    internal PageOverlay(
        IPageSource source,
        Func<IScratchFile> newScratch,
        long memoryBytesMax,
        SharedPageBudget? shared = null
    )
    {
        _pool = new PagePool(source.PageSize, newScratch, memoryBytesMax, shared);
        _sealed = new SealedLayers(source, _pool, recentPages: shared is null ? 128 : 16);
        OpenLayer();
    }

    public int PageSize => _sealed.PageSize;

    public uint PageCount { get; private set; }

    public ulong Checksum
    {
        get
        {
            StoreLentPage();
            return _checksum ??= ComputeChecksum();
        }
    }

    public IPageSource Before => _sealed;

    public long ChangedCount => (OpenBytes / PageSize) + (LastClearedPage - _keptPages);

    /// <summary>Whether the open layer was written to or resized, even if the contents are the same.</summary>
    internal bool IsModified { get; private set; }

    /// <summary>The size of the pages in the open layer.</summary>
    internal long OpenBytes => (_open.Count + (_lentPage == 0 ? 0L : 1L)) * PageSize;

    /// <summary>The size of the pages in all layers, in memory and in the scratch file.</summary>
    internal long HeldBytes => _pool.Bytes;

    // The pages after _keptPages, up to this one, were truncated and then added again as zeros.
    private uint LastClearedPage => Math.Min(PageCount, _sealed.PageCount);

    private byte[] Buffer => _buffer ??= new byte[PageSize];

    public void Dispose() => _pool.Dispose();

    public ulong Read(uint page, Span<byte> destination)
    {
        CheckAccess(page, destination.Length);
        StoreLentPage();
        if (_open.TryGetValue(page, out PageCopy copy))
        {
            return _pool.Read(page, copy, destination);
        }

        if (page <= _keptPages)
        {
            return _sealed.ReadUncached(page, destination);
        }

        destination.Clear();
        return PageHash.Of(page, destination);
    }

    public Span<byte> Modify(uint page)
    {
        Read(page, Buffer);
        (_lentPage, IsModified) = (page, true);
        return Buffer;
    }

    public void Write(uint page, ReadOnlySpan<byte> bytes)
    {
        CheckAccess(page, bytes.Length);
        StoreLentPage();
        Store(page, bytes);
    }

    public void SetPageCount(uint count)
    {
        StoreLentPage();
        if (count < PageCount)
        {
            SortWritten();
            while (_written is [.., uint last] && last > count)
            {
                _written.RemoveAt(_written.Count - 1);
                _open.Remove(last, out PageCopy copy);
                _pool.Free(copy);
            }
        }

        IsModified |= count != PageCount;
        (PageCount, _keptPages, _checksum) = (count, Math.Min(_keptPages, count), null);
    }

    public uint NextChanged(uint page)
    {
        StoreLentPage();
        SortWritten();
        int found = _written.BinarySearch(page);
        int next = found >= 0 ? found + 1 : ~found;
        uint written = next < _written.Count ? _written[next] : 0;
        uint beforeCleared = Math.Max(page, _keptPages);
        return beforeCleared < LastClearedPage && (written == 0 || beforeCleared < written)
            ? beforeCleared + 1
            : written;
    }

    /// <summary>Drops the changes of the open layer.</summary>
    internal void Discard()
    {
        foreach (PageCopy copy in _open.Values)
        {
            _pool.Free(copy);
        }

        OpenLayer();
    }

    /// <summary>Makes the changes of the open layer permanent, and opens the next layer.</summary>
    /// <returns>The number of the sealed layer. Numbers start at 1 and are consecutive.</returns>
    internal long Seal()
    {
        ulong checksum = Checksum;
        long layer = _sealed.Add(_open, _keptPages, PageCount, checksum);
        OpenLayer();
        return layer;
    }

    /// <summary>
    /// Replaces the underlying file with one that includes sealed layers, and frees those layers. The overlay's
    /// contents don't change.
    /// </summary>
    /// <param name="newer">The file after the layer.</param>
    /// <param name="layer">A result of <see cref="Seal"/>, or zero for the original file. Must not decrease.</param>
    /// <exception cref="InvalidDataException">The file has other contents. The overlay is unchanged.</exception>
    internal void Rebase(IPageSource newer, long layer) => _sealed.Rebase(newer, layer);

    private void OpenLayer()
    {
        _open.Clear();
        _written.Clear();
        if (_open.Capacity > KeptCapacityMax)
        {
            _open.TrimExcess();
            _written.TrimExcess();
        }

        (PageCount, _keptPages, _checksum) = (_sealed.PageCount, _sealed.PageCount, _sealed.Checksum);
        (_lentPage, _isSorted, IsModified) = (0, true, false);
    }

    private void CheckAccess(uint page, int length)
    {
        ArgumentOutOfRangeException.ThrowIfZero(page);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(page, PageCount);
        ArgumentOutOfRangeException.ThrowIfNotEqual(length, PageSize);
    }

    private void StoreLentPage()
    {
        if (_lentPage != 0)
        {
            Store(_lentPage, Buffer);
            _lentPage = 0;
        }
    }

    private void Store(uint page, ReadOnlySpan<byte> bytes)
    {
        IsModified = true;
        PageCopy copy = _pool.Add(page, bytes);
        if (_open.TryGetValue(page, out PageCopy replaced))
        {
            _pool.Free(replaced);
        }
        else
        {
            _isSorted &= _written.Count == 0 || _written[^1] < page;
            _written.Add(page);
        }

        (_open[page], _checksum) = (copy, null);
    }

    private void SortWritten()
    {
        if (!_isSorted)
        {
            _written.Sort();
            _isSorted = true;
        }
    }

    private ulong ComputeChecksum()
    {
        ulong sum = _sealed.Checksum;
        foreach ((uint page, PageCopy copy) in _open)
        {
            sum = unchecked(sum + copy.Hash - (page <= _keptPages ? _sealed.HashOf(page, Buffer) : 0));
        }

        for (uint truncated = _sealed.PageCount; truncated > _keptPages; truncated--)
        {
            sum = unchecked(sum - _sealed.HashOf(truncated, Buffer));
        }

        for (uint added = PageCount; added > _keptPages; added--)
        {
            sum = unchecked(sum + (_open.ContainsKey(added) ? 0 : Read(added, Buffer)));
        }

        return sum;
    }
}
