namespace Graft.Pages;

/// <summary>The figures of a page store, for status and metrics.</summary>
/// <param name="FileBytes">The total length of the files in the newest version.</param>
/// <param name="BaseBytes">The size of base files and hash files, including those that only old pins need.</param>
/// <param name="JournalBytes">The size of the journal, including spilled pages.</param>
/// <param name="UnflushedBytes">The committed part of the journal that is not durable yet.</param>
/// <param name="CacheBytes">The size of the cached pages.</param>
/// <param name="PinsCanceled">The number of pins canceled since the store was opened.</param>
internal readonly record struct PageStoreSizes(
    long FileBytes,
    long BaseBytes,
    long JournalBytes,
    long UnflushedBytes,
    long CacheBytes,
    long PinsCanceled
);
