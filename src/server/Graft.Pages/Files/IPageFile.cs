namespace Graft.Pages;

/// <summary>A database file whose pages can be changed. Not thread-safe.</summary>
internal interface IPageFile : IPageSource
{
    /// <summary>Returns a private copy of a page to change in place, valid until the next call on this file.</summary>
    /// <param name="page">The page number, from 1 to <see cref="IPageSource.PageCount"/>.</param>
    Span<byte> Modify(uint page);

    /// <summary>Replaces one whole page without reading its old contents, where the hash of those is known.</summary>
    /// <param name="page">The page number, from 1 to <see cref="IPageSource.PageCount"/>.</param>
    /// <param name="bytes">Exactly <see cref="IPageSource.PageSize"/> bytes.</param>
    void Write(uint page, ReadOnlySpan<byte> bytes);

    /// <summary>Truncates the file, or extends the file with pages of zeros.</summary>
    void SetPageCount(uint count);
}
