namespace Graft.Pages;

/// <summary>The settings of a page store. None of them affects the file formats.</summary>
internal sealed record PageStoreOptions
{
    /// <summary>
    /// Whether flushing and folding run on the writer's thread, which makes the sequence of disk calls deterministic.
    /// Such a store has no thread, and scrubs only on request.
    /// </summary>
    internal bool Inline { get; init; }

    /// <summary>
    /// Called when a write finds the disk full. Waits briefly, and returns whether to retry. If null, the write fails.
    /// </summary>
    internal Func<bool>? OnDiskFull { get; init; }

    /// <summary>Called when an open store fails, on the thread that found the failure. Must not block.</summary>
    internal Action<PageStoreException>? OnFailure { get; init; }

    /// <summary>The journal growth that starts a flush. Also the usual size of a journal segment.</summary>
    internal long FlushBytes { get; init; } = 16 << 20;

    /// <summary>The amount of journal that is folded at once. A page that changed often is written only once.</summary>
    internal long FoldBytes { get; init; } = 64 << 20;

    /// <summary>The amount of disk space that a cancelable pin may keep from being freed.</summary>
    internal long RetainedBytesMax { get; init; } = 1 << 30;

    /// <summary>The capacity of the page cache, for each page size in use.</summary>
    internal long CacheBytes { get; init; } = 16 << 20;

    /// <summary>The capacity of each file's cache of page hashes, which take 8 bytes each.</summary>
    internal long HashCacheBytes { get; init; } = 16 << 20;

    /// <summary>The number of consecutive pages whose hashes, or links, are allocated and freed together.</summary>
    internal int ChunkPages { get; init; } = 512;

    /// <summary>The read rate of background scrubbing. Zero disables background scrubbing.</summary>
    internal long ScrubBytesPerSecond { get; init; } = 16 << 20;

    /// <summary>The amount of uncommitted pages kept in memory. More pages are spilled to the journal.</summary>
    internal int DirtyBytesMax
    {
        get => Shared is null ? field : Math.Min(field, SharedPageBudget.DirtyBytes);
        init;
    } = 4 << 20;

    /// <summary>The budget of a store that is one of many. It replaces <see cref="CacheBytes"/>.</summary>
    internal SharedPageBudget? Shared { get; init; }
}
