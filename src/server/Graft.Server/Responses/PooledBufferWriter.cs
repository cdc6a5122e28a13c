using System.Buffers;
using System.IO.Pipelines;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A buffer writer backed by pooled segments, for output that is written in full and then sent. Each segment returns to
/// the pool as soon as it is sent.
/// </summary>
internal sealed class PooledBufferWriter : IBufferWriter<byte>, IDisposable
{
    private const int FirstBytes = 4 * 1024;
    private const int LargestBytes = 256 * 1024;

    // Limit each write, because a connection copies the whole write before applying backpressure.
    private const int SentAtOnce = 64 * 1024;

    private readonly Queue<(byte[] Bytes, int Length)> _full = new();
    private byte[] _last = NetworkBuffers.Pool.Rent(FirstBytes);
    private int _length;

    /// <summary>The number of bytes written so far.</summary>
    internal long WrittenCount { get; private set; }

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, _last.Length - _length);
        _length += count;
        WrittenCount += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_last.Length - _length < Math.Max(1, sizeHint))
        {
            // Escapes and repeated column names can make a response many times larger than its result.
            int bytes = Math.Max(sizeHint, Math.Clamp(2 * _last.Length, FirstBytes, LargestBytes));
            using HeapLimit.Reservation? reservation =
                WrittenCount + bytes > HeapLimit.SmallBytesMax ? HeapLimit.OfProcess?.Reserve(bytes) : null;
            byte[] next = Rent(bytes);
            _full.Enqueue((_last, _length));
            (_last, _length) = (next, 0);
        }

        return _last.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Dispose()
    {
        Return(_last);
        _last = [];
        while (_full.TryDequeue(out (byte[] Bytes, int Length) piece))
        {
            Return(piece.Bytes);
        }
    }

    /// <summary>Sends all buffered bytes, respecting backpressure.</summary>
    internal ValueTask SendAsync(PipeWriter target, CancellationToken cancellation) =>
        SendAsync(async (piece, _) => await target.WriteAsync(piece, cancellation));

    /// <summary>Sends all buffered bytes through a callback.</summary>
    /// <param name="send">Receives each chunk, and true for the last one.</param>
    internal async ValueTask SendAsync(Func<ReadOnlyMemory<byte>, bool, ValueTask> send)
    {
        _full.Enqueue((_last, _length));
        (_last, _length) = ([], 0);
        while (_full.TryDequeue(out (byte[] Bytes, int Length) piece))
        {
            try
            {
                for (int at = 0; at < piece.Length; at += SentAtOnce)
                {
                    int count = Math.Min(SentAtOnce, piece.Length - at);
                    await send(piece.Bytes.AsMemory(at, count), _full.Count == 0 && at + count == piece.Length);
                }
            }
            finally
            {
                Return(piece.Bytes);
            }
        }
    }

    // The pool retains returned arrays, so an oversized value gets an unpooled segment.
    private static byte[] Rent(int bytes) =>
        bytes > LargestBytes ? GC.AllocateUninitializedArray<byte>(bytes) : NetworkBuffers.Pool.Rent(bytes);

    private static void Return(byte[] bytes)
    {
        if (bytes.Length is > 0 and <= LargestBytes)
        {
            NetworkBuffers.Pool.Return(bytes);
        }
    }
}
