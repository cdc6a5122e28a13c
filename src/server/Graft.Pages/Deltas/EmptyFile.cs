namespace Graft.Pages;

/// <summary>A file without pages.</summary>
internal sealed class EmptyFile(int pageSize) : IPageSource
{
    public int PageSize => pageSize;

    public uint PageCount => 0;

    public ulong Checksum => 0;

    public ulong Read(uint page, Span<byte> destination) =>
        throw new ArgumentOutOfRangeException(nameof(page), page, "The file is empty.");
}
