namespace Graft;

/// <summary>Tracks the total size of the entries that all groups of a node hold in memory.</summary>
/// <remarks>
/// Each group has its own limit, but there may be thousands of groups. Above this shared limit, every group releases
/// all entries that are on disk. An idle group runs no turns and must be scheduled explicitly to do so.
/// </remarks>
/// <param name="bytesMax">The shared limit.</param>
/// <param name="relieve">Schedules a turn for every group. May be called during a group's turn.</param>
internal sealed class EntryMemory(long bytesMax, Action relieve)
{
    /// <summary>Enough for sixteen groups to each keep their maximum for a slow state machine.</summary>
    internal const long DefaultBytesMax = 128 << 20;

    private long _bytes;
    private long _pinnedBytes;

    internal long BytesMax => bytesMax;

    internal long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Whether the shared limit is exceeded.</summary>
    internal bool IsOverLimit => Bytes > bytesMax;

    /// <summary>Returns whether the process's heap can hold more entries; null if it has no limit.</summary>
    internal Func<bool>? HeapHasRoom { private get; init; }

    /// <summary>Whether entries that can't be released yet take twice the shared limit, or the heap is full.</summary>
    internal bool IsExhausted =>
        Bytes + Interlocked.Read(ref _pinnedBytes) > 2 * bytesMax || HeapHasRoom?.Invoke() == false;

    /// <summary>Adjusts the size of the released entries that a state machine is still using.</summary>
    internal void AddPinned(long bytes) => Interlocked.Add(ref _pinnedBytes, bytes);

    /// <summary>Adjusts the total by a group's change in usage, which may be negative.</summary>
    internal void Add(long bytes)
    {
        long after = Interlocked.Add(ref _bytes, bytes);
        if (after > bytesMax && after - bytes <= bytesMax)
        {
            relieve();
        }
    }
}
