using System.Buffers;
using System.Numerics;

namespace Graft.Cli;

/// <summary>A pool that keeps a limited total size of large arrays, for a few seconds. Thread-safe.</summary>
/// <remarks>
/// <see cref="ArrayPool{T}.Shared"/> keeps 32 arrays of each size for each core, and another for each thread
/// (<c>SharedArrayPool.cs</c> in the runtime). After a burst, those can fill a small heap. It also rounds sizes up to a
/// power of two, which doubles a chunk of such a size with a header.
/// </remarks>
internal sealed class BoundedArrayPool : ArrayPool<byte>, IDisposable
{
    /// <summary>Arrays up to this size come from the runtime's pool, which needs no lock.</summary>
    internal const int SmallBytesMax = 16 << 10;

    internal static readonly TimeSpan TrimInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Bucket> _buckets = [];
    private readonly long _bytesMax;
    private readonly ITimer _timer;
    private long _bytes;
    private long _returns;
    private long _returnsAtTrim;
    private bool _isTrimDue;

    /// <param name="bytesMax">The limit for the arrays that aren't rented.</param>
    /// <param name="time">The clock.</param>
    internal BoundedArrayPool(long bytesMax, TimeProvider time)
    {
        _bytesMax = bytesMax;
        _timer = time.CreateTimer(_ => Trim(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The total size of the arrays that aren't rented.</summary>
    internal long KeptBytes => Interlocked.Read(ref _bytes);

    public void Dispose() => _timer.Dispose();

    public override byte[] Rent(int minimumLength)
    {
        if (minimumLength <= SmallBytesMax)
        {
            return Shared.Rent(minimumLength);
        }

        int length = RoundUp(minimumLength);
        lock (_gate)
        {
            if (_buckets.TryGetValue(length, out Bucket? bucket) && bucket.Arrays.Count > 0)
            {
                return Take_NeedsLock(bucket);
            }
        }

        return GC.AllocateUninitializedArray<byte>(length);
    }

    public override void Return(byte[] array, bool clearArray = false)
    {
        if (array.Length <= SmallBytesMax)
        {
            Shared.Return(array, clearArray);
            return;
        }

        if (clearArray)
        {
            Array.Clear(array);
        }

        if (array.Length <= _bytesMax / 2)
        {
            Keep(array);
        }
    }

    /// <summary>Leaves all arrays that aren't rented to the garbage collector.</summary>
    internal void Clear()
    {
        lock (_gate)
        {
            _buckets.Clear();
            _bytes = 0;
        }
    }

    // There are four sizes from one power of two to the next.
    private static int RoundUp(int length)
    {
        long step = 1L << (BitOperations.Log2((uint)length) - 2);
        return (int)Math.Min((length + step - 1) & -step, Math.Max(length, Array.MaxLength));
    }

    private void Keep(byte[] array)
    {
        lock (_gate)
        {
            while (_bytes + array.Length > _bytesMax)
            {
                Take_NeedsLock(FindOldest_NeedsLock()!);
            }

            if (!_buckets.TryGetValue(array.Length, out Bucket? bucket))
            {
                _buckets.Add(array.Length, bucket = new Bucket());
            }

            bucket.Arrays.Push(array);
            bucket.LastReturn = ++_returns;
            _bytes += array.Length;
            ScheduleTrim_NeedsLock();
        }
    }

    private void Trim()
    {
        lock (_gate)
        {
            while (FindOldest_NeedsLock() is { } oldest && oldest.LastReturn <= _returnsAtTrim)
            {
                Take_NeedsLock(oldest);
            }

            _isTrimDue = false;
            ScheduleTrim_NeedsLock();
        }
    }

    private void ScheduleTrim_NeedsLock()
    {
        if (!_isTrimDue && _bytes > 0)
        {
            (_isTrimDue, _returnsAtTrim) = (true, _returns);
            _timer.Change(TrimInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private Bucket? FindOldest_NeedsLock()
    {
        Bucket? oldest = null;
        foreach (Bucket bucket in _buckets.Values)
        {
            if (bucket.Arrays.Count > 0 && (oldest is null || bucket.LastReturn < oldest.LastReturn))
            {
                oldest = bucket;
            }
        }

        return oldest;
    }

    private byte[] Take_NeedsLock(Bucket bucket)
    {
        byte[] array = bucket.Arrays.Pop();
        _bytes -= array.Length;
        return array;
    }

    private sealed class Bucket
    {
        internal Stack<byte[]> Arrays { get; } = new();

        internal long LastReturn { get; set; }
    }
}
