using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A reference-counted buffer for the body of a received frame. The frame's messages share the buffer, and the last
/// release returns it to the pool.
/// </summary>
internal sealed class Block
{
    private readonly BlockPool _pool;
    private byte[] _bytes = [];
    private int _length;
    private int _holders;

    internal Block(BlockPool pool) => _pool = pool;

    internal Memory<byte> Memory => _bytes.AsMemory(0, _length);

    internal int Length => _length;

    internal void Open(int length)
    {
        _bytes = NetworkBuffers.Pool.Rent(length);
        _length = length;
        _holders = 1;
    }

    internal void Hold() => Interlocked.Increment(ref _holders);

    /// <summary>Releases one reference. Thread-safe.</summary>
    internal void Release()
    {
        int left = Interlocked.Decrement(ref _holders);
        Invariant.Check(left >= 0);
        if (left == 0)
        {
            NetworkBuffers.Pool.Return(_bytes);
            _bytes = [];
            _pool.Return(this);
        }
    }
}
