namespace Graft.Pages;

/// <summary>A whole file, as the changes to an empty file. The delta therefore omits runs of zeros.</summary>
internal sealed class Replacement(IPageSource file) : IPageChanges
{
    public IPageSource Before { get; } = new EmptyFile(file.PageSize);

    public int PageSize => file.PageSize;

    public uint PageCount => file.PageCount;

    public ulong Checksum => file.Checksum;

    public long ChangedCount => file.PageCount;

    public uint NextChanged(uint page) => page < file.PageCount ? page + 1 : 0;

    public ulong Read(uint page, Span<byte> destination) => file.Read(page, destination);
}
