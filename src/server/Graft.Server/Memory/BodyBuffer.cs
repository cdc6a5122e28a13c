using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Collects a request body or a WebSocket message within the node's memory budget.</summary>
/// <param name="expectedBytes">The declared length, if there is one. Memory is allocated only as data arrives.</param>
internal sealed class BodyBuffer(long? expectedBytes)
{
    // Buffers up to this size are never refused, so that small requests continue on a full heap.
    private const int SmallBytesMax = 16 << 10;

    private byte[] _bytes = [];

    internal int WrittenCount { get; private set; }

    internal ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, WrittenCount);

    /// <summary>Returns space for at least the given number of bytes.</summary>
    /// <inheritdoc cref="HeapLimit.Admit" path="/exception"/>
    internal Memory<byte> GetMemory(int count)
    {
        if (count > _bytes.Length - WrittenCount)
        {
            long doubled = Math.Min(2L * _bytes.Length, Math.Min(expectedBytes ?? long.MaxValue, Array.MaxLength));
            int length = Math.Max(WrittenCount + count, (int)doubled);
            HeapLimit? heap = length > SmallBytesMax ? HeapLimit.OfProcess : null;
            using (heap?.Admit(length, heldBytes: _bytes.Length, RequestStage.Arriving))
            {
                Array.Resize(ref _bytes, length);
            }
        }

        return _bytes.AsMemory(WrittenCount);
    }

    internal void Advance(int count) => WrittenCount += count;
}
