namespace Graft.Pages;

/// <summary>
/// A sparse array of one 64-bit value per page, initially zero. One thread may write while others read without locks.
/// </summary>
internal sealed class PageTable
{
    /// <summary>The number of consecutive pages whose values are allocated together.</summary>
    internal const int ChunkPages = 512;

    private volatile ulong[]?[] _chunks = [];

    internal ulong this[uint page]
    {
        get
        {
            (uint index, uint slot) = Math.DivRem(page - 1, ChunkPages);
            ulong[]?[] chunks = _chunks;
            return index < chunks.Length && Volatile.Read(ref chunks[index]) is { } chunk
                ? Volatile.Read(ref chunk[slot])
                : 0;
        }
        set
        {
            (uint index, uint slot) = Math.DivRem(page - 1, ChunkPages);
            ulong[]?[] chunks = _chunks;
            if (index >= chunks.Length)
            {
                Array.Resize(ref chunks, (int)((2 * index) + 1));
                _chunks = chunks;
            }

            if (chunks[index] is not { } chunk)
            {
                Volatile.Write(ref chunks[index], chunk = new ulong[ChunkPages]);
            }

            Volatile.Write(ref chunk[slot], value);
        }
    }
}
