using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// A view of the tree together with its contents. The store keeps the contents until the image and all contents that
/// were opened from it are disposed.
/// </summary>
internal abstract class TreeImage(TreeView view) : TreeReader, IFrozenTree
{
    /// <summary>The ID of the store file that holds the blocks of files and links.</summary>
    internal const int HeapFile = 2;

    private int _references = 1;
    private int _isDisposed;

    internal override TreeView View => view;

    /// <inheritdoc cref="ITreeContent.Applied"/>
    internal required LogIndex Applied { get; init; }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            Release();
        }
    }

    public override ITreeContent? Open(TreePath path)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, this);
        if (view.Find(path) is not { Kind: not TreeEntryKind.Directory } node)
        {
            return null;
        }

        // A database is read like a file whose blocks are the pages of its own store file.
        bool isDatabase = node.Kind == TreeEntryKind.Database;
        IPageSource pages = OpenPages(isDatabase ? node.StoreFile : HeapFile);
        Extent[] extents = isDatabase ? [new Extent(0, 1, pages.PageCount)] : node.Extents;
        Interlocked.Increment(ref _references);
        return new TreeContent(view.EntryOf(node), pages, extents, Release) { Patch = node.Patch, Applied = Applied };
    }

    /// <summary>Returns the pages of a store file, which are readable for as long as the image.</summary>
    internal abstract IPageSource OpenPages(int storeFile);

    /// <summary>Writes all pages of a database to an empty file.</summary>
    internal abstract void CopyDatabase(int storeFile, IDiskFile to, CancellationToken cancellation);

    /// <summary>Lets the store free the contents. Called once.</summary>
    protected abstract void Close();

    private void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
        {
            Close();
        }
    }
}
