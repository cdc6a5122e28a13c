namespace Graft.Pages;

/// <summary>One changed range of a page in a delta: new bytes, or a copy from the page's previous contents.</summary>
/// <param name="offset">The position of the range in the page.</param>
/// <param name="length">The length of the range.</param>
/// <param name="bytes">The new bytes; empty for a copy.</param>
/// <param name="source">For a copy, the position of the bytes in the previous contents.</param>
internal readonly ref struct PageRange(int offset, int length, ReadOnlySpan<byte> bytes, int source)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    internal bool IsCopy => _bytes.IsEmpty;

    /// <summary>Writes the range to a page.</summary>
    /// <param name="page">The page.</param>
    /// <param name="previous">The page's contents before the current piece. Only a copy reads them.</param>
    internal void WriteTo(Span<byte> page, ReadOnlySpan<byte> previous) =>
        (IsCopy ? previous.Slice(source, length) : _bytes).CopyTo(page[offset..]);
}
