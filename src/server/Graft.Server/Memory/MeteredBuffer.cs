using System.Buffers;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A contiguous output buffer that throws <see cref="InsufficientMemoryException"/> instead of growing beyond the
/// node's memory budget.
/// </summary>
internal sealed class MeteredBuffer : IBufferWriter<byte>
{
    private const int FirstBytes = 256;

    private byte[] _bytes = [];

    internal MeteredBuffer(int capacity = FirstBytes) => GetMemory(capacity);

    internal int WrittenCount { get; private set; }

    internal ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, WrittenCount);

    public void Advance(int count) => WrittenCount += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        long needed = (long)WrittenCount + Math.Max(1, sizeHint);
        if (needed > _bytes.Length)
        {
            int length = int.CreateSaturating(Math.Max(needed, _bytes.Length * 3L / 2));
            using HeapLimit.Reservation reservation = HeapLimit.ForRequest(length);
            Array.Resize(ref _bytes, length);
        }

        return _bytes.AsMemory(WrittenCount);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
