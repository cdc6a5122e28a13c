namespace Graft.Run.Files;

/// <summary>A transaction that is applied, but that the store has not committed yet. Immutable.</summary>
/// <param name="StoreFile">The database's store file.</param>
/// <param name="Numbers">The page numbers. If a number repeats, the later page wins.</param>
/// <param name="Pages">The concatenated pages.</param>
/// <param name="Earlier">The previous such transaction, of any database.</param>
internal sealed record DeferredCommit(int StoreFile, uint[] Numbers, byte[] Pages, DeferredCommit? Earlier)
{
    /// <summary>The size of the pages of this transaction and all earlier ones.</summary>
    internal int TotalBytes { get; } = Pages.Length + (Earlier?.TotalBytes ?? 0);
}
