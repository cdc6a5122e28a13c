namespace Graft.Pages;

/// <summary>The pages of one database file. Page numbers start at 1, as in SQLite.</summary>
internal interface IPageSource
{
    /// <summary>The size of each page in bytes: a power of two from 512 to 65,536.</summary>
    int PageSize { get; }

    /// <summary>The number of pages in the file.</summary>
    uint PageCount { get; }

    /// <summary>The sum of <see cref="PageHash.Of"/> over all pages, modulo 2^64.</summary>
    ulong Checksum { get; }

    /// <summary>Copies one whole page.</summary>
    /// <param name="page">The page number, from 1 to <see cref="PageCount"/>.</param>
    /// <param name="destination">A buffer of exactly <see cref="PageSize"/> bytes.</param>
    /// <returns>The page's hash.</returns>
    ulong Read(uint page, Span<byte> destination);
}
