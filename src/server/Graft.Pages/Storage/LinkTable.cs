namespace Graft.Pages;

/// <summary>
/// A sparse array of one link to a frame per page, initially zero. One thread may write while others read
/// without locks.
/// </summary>
/// <param name="chunkPages">The number of consecutive pages whose links are allocated together.</param>
internal sealed class LinkTable(int chunkPages)
{
    // A chunk with one element has the same link for all of its pages.
    private volatile ulong[]?[] _chunks = [];

    internal ulong this[uint page]
    {
        get
        {
            (uint index, uint slot) = Math.DivRem(page - 1, (uint)chunkPages);
            ulong[]?[] chunks = _chunks;
            return index < chunks.Length && Volatile.Read(ref chunks[index]) is { } chunk
                ? Volatile.Read(ref chunk[chunk.Length == 1 ? 0 : slot])
                : 0;
        }
        set
        {
            (uint index, uint slot) = Math.DivRem(page - 1, (uint)chunkPages);
            ulong[]?[] chunks = _chunks;
            if (index >= chunks.Length)
            {
                Array.Resize(ref chunks, (int)((2 * index) + 1));
                _chunks = chunks;
            }

            if (chunks[index] is not { Length: > 1 } chunk)
            {
                chunk = new ulong[chunkPages];
                Array.Fill(chunk, this[page]);
                Volatile.Write(ref chunks[index], chunk);
            }

            Volatile.Write(ref chunk[slot], value);
        }
    }

    /// <summary>Frees the chunks whose links all lead to folded segments.</summary>
    /// <remarks>
    /// Their pages share the chunk's highest link from then on. The cache can't hold outdated contents under that link,
    /// as it could under zero, because each change of a page has a higher link than all before it.
    /// </remarks>
    /// <param name="first">The lowest link that has not been folded.</param>
    internal void Compact(ulong first)
    {
        foreach (ref ulong[]? chunk in _chunks.AsSpan())
        {
            if (chunk is { Length: > 1 } && !chunk.AsSpan().ContainsAnyInRange(first, ulong.MaxValue))
            {
                Volatile.Write(ref chunk, [chunk.Max()]);
            }
        }
    }
}
