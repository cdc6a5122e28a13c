namespace Graft.Pages;

/// <summary>The memory and the disk bandwidth that many stores and overlays share. Thread-safe.</summary>
/// <param name="cacheBytes">The capacity of the stores' common page cache.</param>
/// <param name="overlayBytes">The memory for the pages of all overlays, beyond <see cref="OwnBytes"/> each.</param>
internal sealed class SharedPageBudget(long cacheBytes, long overlayBytes)
{
    /// <summary>The size of the buffer that each store and overlay may keep for itself.</summary>
    internal const int OwnBytes = 128 << 10;

    private long _overlayBytes;
    private long _scrubAt;

    internal CacheSlots Cache { get; } = new(cacheBytes);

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

    /// <summary>Returns whether a store may scrub now. If so, no other store may until the given time.</summary>
    internal bool TryScrub(long now, long until) =>
        Volatile.Read(ref _scrubAt) is var due
        && now >= due
        && Interlocked.CompareExchange(ref _scrubAt, until, due) == due;
}
