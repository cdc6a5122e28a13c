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
);
