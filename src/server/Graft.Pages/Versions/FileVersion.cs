namespace Graft.Pages;

/// <summary>One file as of one version. Thread-safe.</summary>
/// <remarks>
/// Reads throw <see cref="PinCanceledException"/> if the version is no longer pinned, <see cref="PageStoreException"/>
/// if the store has failed, and <see cref="ObjectDisposedException"/> if the store is closed.
/// </remarks>
internal sealed class FileVersion(PageVersion version, FileState state, Generation generation, PageReader reader)
    : IPageSource
{
    public int PageSize => state.PageSize;

    public uint PageCount => state.PageCount;

    public ulong Checksum => state.Checksum;

    /// <summary>A number that changes whenever the file is replaced.</summary>
    internal ulong Generation => state.Generation;

    /// <summary>The <see cref="PageVersion.Number"/> of the last version that changed the file.</summary>
    internal long ChangedAt => state.ChangedAt;

    public ulong Read(uint page, Span<byte> destination)
    {
        PageArguments.CheckPage(this, page, destination.Length);
        return reader.Read(version, generation, page, destination);
    }

    /// <summary>Reads and verifies consecutive whole pages, without using or filling the cache.</summary>
    internal void ReadMany(uint first, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfZero(first);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            first - 1L + PageArguments.CountPages(this, destination.Length),
            PageCount,
            nameof(destination)
        );
        reader.ReadMany(version, generation, first, destination);
    }
}
