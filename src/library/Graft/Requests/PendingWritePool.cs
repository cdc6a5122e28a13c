using System.Collections.Concurrent;

namespace Graft;

/// <summary>A pool of reusable <c>PendingWrite</c> instances.</summary>
internal sealed class PendingWritePool
{
    private const int Capacity = 4096;

    private readonly ConcurrentQueue<PendingWrite> _free = new();

    /// <summary>The <see cref="WriteId.Origin"/> of the pool's writes.</summary>
    internal ulong Origin { get; init; }

    internal PendingWrite Rent() => _free.TryDequeue(out PendingWrite? write) ? write : new PendingWrite(this);

    internal void Return(PendingWrite write)
    {
        if (_free.Count < Capacity)
        {
            _free.Enqueue(write);
        }
    }
}
