namespace Graft.Pages;

/// <summary>
/// A target for the decoder that computes the resulting checksum and stores only one page. The page count may be set
/// once, and the pages must then be accessed in ascending order.
/// </summary>
internal sealed class DeltaVerifier(int pageSize) : IPageFile
{
    private readonly byte[] _contents = new byte[pageSize];
#pragma warning disable CA1859 // Reset assigns other sources, in a tuple that the analyzer overlooks.
    private IPageSource _before = new EmptyFile(pageSize);
#pragma warning restore CA1859
    private uint _page;

    // The sum of the hashes of all pages except _page.
    private ulong _others;

    public int PageSize => pageSize;

    public uint PageCount { get; private set; }

    public ulong Checksum => _page == 0 ? _others : unchecked(_others + PageHash.Of(_page, _contents));

    public ulong Read(uint page, Span<byte> destination)
    {
        Modify(page).CopyTo(destination);
        return PageHash.Of(page, destination);
    }

    public void Write(uint page, ReadOnlySpan<byte> bytes) => bytes.CopyTo(Modify(page));

    public Span<byte> Modify(uint page)
    {
        if (page < _page)
        {
            throw new DeltaException($"The delta changes page {page} after page {_page}.");
        }

        if (page != _page)
        {
            ulong checksum = Checksum;
            (_others, _page) = (unchecked(checksum - Load(page)), page);
        }

        return _contents;
    }

    public void SetPageCount(uint count)
    {
        if (_page != 0 || PageCount != _before.PageCount)
        {
            throw new DeltaException($"The pieces of the delta have different page counts: {PageCount} and {count}.");
        }

        for (; PageCount > count; PageCount--)
        {
            _others = unchecked(_others - Load(PageCount));
        }

        while (PageCount < count)
        {
            PageCount++;
            _others = unchecked(_others + Load(PageCount));
        }
    }

    /// <summary>Starts again with the contents of a file, which is never changed.</summary>
    internal void Reset(IPageSource before) =>
        (_before, _page, _others, PageCount) = (before, 0, before.Checksum, before.PageCount);

    private ulong Load(uint page)
    {
        if (page <= _before.PageCount)
        {
            return _before.Read(page, _contents);
        }

        Array.Clear(_contents);
        return PageHash.Of(page, _contents);
    }
}
