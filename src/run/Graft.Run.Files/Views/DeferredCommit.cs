namespace Graft.Run.Files;

/// <summary>A transaction or batch that is applied, but that the store has not committed yet. Immutable.</summary>
/// <param name="StoreFile">The database's store file, or the heap.</param>
/// <param name="Numbers">The page numbers. If a number repeats, the later page wins.</param>
/// <param name="Pages">The concatenated pages.</param>
/// <param name="Earlier">The previous such command, of any store file.</param>
internal sealed record DeferredCommit(int StoreFile, uint[] Numbers, byte[] Pages, DeferredCommit? Earlier)
{
    // Above these sizes, copying the pages for readers costs more than a commit saves.
    private const int BytesMax = 64 << 10;
    private const int TotalBytesMax = 512 << 10;

    /// <summary>The size of the pages of this command and all earlier ones.</summary>
    internal int TotalBytes { get; } = Pages.Length + (Earlier?.TotalBytes ?? 0);

    /// <summary>Returns whether to defer the commit of a command whose pages have this size.</summary>
    internal static bool IsWorthwhile(long bytes, DeferredCommit? earlier) =>
        bytes is > 0 and <= BytesMax && (earlier?.TotalBytes ?? 0) + bytes <= TotalBytesMax;
}
