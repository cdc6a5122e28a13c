using Graft.Consensus;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>Reads an entry's bytes from the pages of a store file.</summary>
/// <param name="entry">The entry.</param>
/// <param name="pages">The store file, whose page size is the entry's block size.</param>
/// <param name="extents">The entry's stored blocks. All others read as zeros.</param>
/// <param name="release">Called once, when the content is disposed.</param>
internal sealed class TreeContent(TreeEntry entry, IPageSource pages, Extent[] extents, Action release) : ITreeContent
{
    private Action? _release = release;
    private byte[]? _block;

    public TreeEntry Entry => entry;

    public LogIndex Applied { get; init; }

    public IPageSource? Pages => entry.Kind == TreeEntryKind.Database ? pages : null;

    /// <inheritdoc cref="TreeNode.Patch"/>
    internal FilePatch? Patch { get; init; }

    public IReadOnlyList<(long From, long To)>? ListChangesSince(ulong version) => Patch?.ListChangesSince(version);

    public void Dispose() => Interlocked.Exchange(ref _release, null)?.Invoke();

    public int Read(long offset, Span<byte> to)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ObjectDisposedException.ThrowIf(_release is null, this);
        int total = (int)Math.Clamp(entry.Size - offset, 0, to.Length);
        for (int done = 0; done < total; )
        {
            done += ReadRun(offset + done, to[done..total]);
        }

        return total;
    }

    public long FindData(long offset) =>
        ExtentList.Search(extents, (uint)(offset / pages.PageSize)) is var at && at < extents.Length
            ? Math.Max(offset, (long)extents[at].Block * pages.PageSize)
            : long.MaxValue;

    // Reads up to the end of a hole, an extent or a partial block.
    private int ReadRun(long offset, Span<byte> to)
    {
        int size = pages.PageSize;
        (uint block, int skipped) = ((uint)(offset / size), (int)(offset % size));
        int at = ExtentList.Search(extents, block);
        if (at == extents.Length || extents[at].Block > block)
        {
            long hole = at == extents.Length ? to.Length : ((long)extents[at].Block * size) - offset;
            to = to[..(int)Math.Min(hole, to.Length)];
            to.Clear();
            return to.Length;
        }

        Extent run = extents[at].Slice(block, uint.MaxValue);
        int whole = (int)Math.Min(run.Count, to.Length / size) * size;
        if (skipped == 0 && whole > 0 && pages is StoredPages file)
        {
            file.ReadMany(run.Page, to[..whole]);
            return whole;
        }

        _block ??= new byte[size];
        pages.Read(run.Page, _block);
        int count = Math.Min(size - skipped, to.Length);
        _block.AsSpan(skipped, count).CopyTo(to);
        return count;
    }
}
