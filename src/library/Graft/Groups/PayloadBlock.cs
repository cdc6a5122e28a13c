using Graft.Network;

namespace Graft;

/// <summary>
/// A pooled buffer shared by several entries, and returned to the pool when the last of them is released.
/// </summary>
/// <remarks>Needs no synchronization, because only the actor that owns the entries uses the block.</remarks>
internal sealed class PayloadBlock : IEntryOwner
{
    private static readonly byte[] Empty = [];

    private readonly Stack<PayloadBlock> _pool;
    private byte[] _bytes = Empty;
    private int _used;

    private PayloadBlock(Stack<PayloadBlock> pool) => _pool = pool;

    /// <summary>
    /// Rents a block with a capacity of at least <paramref name="bytes"/>. The pool belongs to the calling actor.
    /// </summary>
    internal static PayloadBlock Rent(Stack<PayloadBlock> pool, int bytes)
    {
        PayloadBlock block = pool.TryPop(out PayloadBlock? used) ? used : new PayloadBlock(pool);
        block._bytes = bytes == 0 ? Empty : NetworkBuffers.Pool.Rent(bytes);
        block._used = 0;
        return block;
    }

    /// <summary>Allocates the next slice of the block.</summary>
    internal Memory<byte> Take(int bytes)
    {
        Memory<byte> part = _bytes.AsMemory(_used, bytes);
        _used += bytes;
        return part;
    }

    public void Release()
    {
        if (_bytes.Length > 0)
        {
            NetworkBuffers.Pool.Return(_bytes);
            _bytes = Empty;
        }

        _pool.Push(this);
    }
}
