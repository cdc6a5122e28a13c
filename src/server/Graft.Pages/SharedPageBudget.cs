namespace Graft.Pages;

/// <summary>The memory and the disk bandwidth that many stores and overlays share. Thread-safe.</summary>
/// <param name="cacheBytes">The capacity of the stores' common page cache.</param>
/// <param name="overlayBytes">The memory for the pages of all overlays, beyond <see cref="OwnBytes"/> each.</param>
internal sealed class SharedPageBudget(long cacheBytes, long overlayBytes)
{
    /// <summary>The size of the pages that each overlay, and of the hashes that each file, may always keep.</summary>
    internal const int OwnBytes = 32 << 10;

    /// <summary>The size of a store's buffer for uncommitted pages, which it has only during a transaction.</summary>
    internal const int DirtyBytes = 64 << 10;

    private readonly Lock _scrubGate = new();
    private long _overlayBytes;
    private long _hashBytes;
    private long _scrubAt;

    internal CacheSlots Cache { get; } = new(cacheBytes);

    internal MaintenanceThreads Threads { get; } = new();

    /// <summary>Whether the cached page hashes of all stores are larger than half of the page cache.</summary>
    internal bool HasTooManyHashes => Interlocked.Read(ref _hashBytes) > cacheBytes / 2;

    internal void CountHashes(long bytes) => Interlocked.Add(ref _hashBytes, bytes);

    /// <summary>Reserves memory for an overlay, if it fits.</summary>
    internal bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _overlayBytes, bytes) <= overlayBytes)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    internal void Release(long bytes) => Interlocked.Add(ref _overlayBytes, -bytes);

    /// <summary>Reserves the next free period for a step of scrubbing, and returns when it begins.</summary>
    internal long ReserveScrub(long now, long duration)
    {
        lock (_scrubGate)
        {
            _scrubAt = Math.Max(now, _scrubAt) + duration;
            return _scrubAt - duration;
        }
    }
}
