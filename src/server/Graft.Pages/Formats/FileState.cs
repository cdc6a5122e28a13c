namespace Graft.Pages;

/// <summary>The description of one file in one version.</summary>
/// <param name="Id">The caller's ID of the file.</param>
/// <param name="Generation">The number of the base file, unique within the store.</param>
/// <param name="PageSize">The page size in bytes, which is constant within a generation.</param>
/// <param name="PageCount">The number of pages.</param>
/// <param name="Checksum">The sum of the pages' hashes.</param>
/// <param name="ChangedAt">The last version that changed the file.</param>
internal readonly record struct FileState(
    int Id,
    ulong Generation,
    int PageSize,
    uint PageCount,
    ulong Checksum,
    long ChangedAt
)
{
    /// <summary>The length of the file.</summary>
    internal long Bytes => (long)PageCount * PageSize;
}
