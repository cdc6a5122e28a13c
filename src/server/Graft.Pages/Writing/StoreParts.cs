namespace Graft.Pages;

/// <summary>The components of an open store that its writer and its maintenance share.</summary>
internal sealed record StoreParts(
    PageStoreOptions Options,
    StoreDirectory Directory,
    StoreHealth Health,
    GenerationSet Generations,
    JournalIndex Index,
    JournalWriter Journal,
    JournalFlusher Flusher,
    PageCache Cache,
    PageReader Reader,
    VersionList Versions
)
{
    private const int SmallSegmentsMax = 5;

    /// <inheritdoc cref="PageStoreOptions.FlushBytes"/>
    /// <remarks>While a pin delays the folds, small segments would use up the file descriptors.</remarks>
    internal long FlushBytes =>
        Index.Segments.Length > SmallSegmentsMax ? Options.FlushBytes : Math.Min(Options.FlushBytes, JournalShare / 4);

    /// <inheritdoc cref="PageStoreOptions.FoldBytes"/>
    internal long FoldBytes => Math.Min(Options.FoldBytes, JournalShare);

    // The active segment can't be reclaimed, so each of many stores keeps its journal in proportion to its files.
    private long JournalShare =>
        Options.Shared is null ? long.MaxValue : Math.Max(4 << 20, Versions.Newest.FileBytes / 4);
}
