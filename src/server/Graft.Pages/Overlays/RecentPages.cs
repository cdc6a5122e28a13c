namespace Graft.Pages;

/// <summary>
/// A small direct-mapped cache of a source's pages. The old contents of a changed page are needed three times: for the
/// delta, for its verification and for the checksum.
/// </summary>
/// <param name="lines">The number of pages.</param>
internal sealed class RecentPages(int lines)
{
    private readonly (uint Page, ulong Hash, byte[]? Contents)[] _lines = new (uint, ulong, byte[]?)[lines];

    /// <summary>Returns a page's contents, which are valid until the next call.</summary>
    internal ReadOnlySpan<byte> Read(IPageSource source, uint page, out ulong hash)
    {
        ref (uint Page, ulong Hash, byte[]? Contents) line = ref _lines[page % _lines.Length];
        line.Contents ??= new byte[source.PageSize];
        if (line.Page != page)
        {
            // A failed read leaves the line empty.
            line.Page = 0;
            line.Hash = source.Read(page, line.Contents);
            line.Page = page;
        }

        hash = line.Hash;
        return line.Contents;
    }

    /// <summary>Forgets all pages.</summary>
    internal void Clear()
    {
        for (int line = 0; line < _lines.Length; line++)
        {
            _lines[line].Page = 0;
        }
    }
}
