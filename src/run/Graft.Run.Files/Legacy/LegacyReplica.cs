using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// The replica under rules 1, which has databases but no other files. Its files, snapshots, digests and results are
/// those of release 0.2.0. It opens and replays data from before the switch.
/// </summary>
internal sealed class LegacyReplica : IPageReplica
{
    private readonly PageCatalog _catalog = new();
    private readonly PageFiles _files;
    private readonly LegacyStore _store;
    private readonly Func<int, ValueTask> _pause;
    private readonly Lock _committing = new();
    private readonly Lock _indexing = new();
    private volatile TreeView _view = TreeView.Empty;
    private PageRestore? _restored;

    // Extended on demand, so that reading a few pages doesn't scan the journals each time.
    private PageMap? _index;

    /// <param name="disk">The disk, rooted at the group's directory.</param>
    /// <param name="options">The options.</param>
    /// <param name="pause">Throttles the digest, given the number of bytes read.</param>
    internal LegacyReplica(IDisk disk, PageOptions options, Func<int, ValueTask> pause)
    {
        (_files, _pause) = (new PageFiles(disk), pause);
        _store = new LegacyStore(_files, options, _catalog);
    }

    public int Rules => 1;

    public LogIndex Durable => _store.Durable;

    public bool IsDiscarded => _store.IsDiscarded;

    public TreeView View => _view;

    /// <inheritdoc cref="LegacyStore.Rows"/>
    internal IReadOnlyList<StateRow> Rows => _store.Rows;

    /// <summary>Whether commands were accepted since the last commit.</summary>
    internal bool HasChanges { get; private set; }

    public IReadOnlyList<StateRow> Open()
    {
        IReadOnlyList<StateRow> rows = _store.Open();
        Publish();
        return rows;
    }

    public PageAnswer Apply(ReadOnlyMemory<byte> command, LogIndex index)
    {
        PageCommand? parsed = PageCommand.TryRead(command);
        PageAnswer result = _catalog.Apply(parsed, index.Value);
        if (result.Verdict == PageVerdict.Done || result.IsDropped)
        {
            // A drop is journaled too, because the catalog is rebuilt from the journal after a restart and must match
            // that of other nodes.
            _store.Add(index, result.IsDropped ? parsed!.Value.EncodeDrop() : command);
            HasChanges = true;
        }

        return result;
    }

    public void Restore(Stream snapshot)
    {
        PageRestore restored = _store.BeginRestore();
        restored.Read(snapshot);
        _restored = restored;
    }

    public bool TryDeferCommit() => false;

    public void Commit(StateCommit commit)
    {
        lock (_committing)
        {
            if (_restored is { } restored)
            {
                _restored = null;
                _store.Install(restored, commit);
            }
            else
            {
                _store.Commit(commit);
            }

            HasChanges = false;
            Publish();
        }
    }

    public void Checkpoint() => _store.Checkpoint();

    public TreeImage Capture()
    {
        lock (_committing)
        {
            return new Image(this, _view, CapturePages()) { Applied = _store.Applied };
        }
    }

    public IStateImage CaptureSnapshot() => new PageSnapshot(CapturePages());

    public IStateDigest BeginDigest() => new PageDigest(CapturePages(), _pause);

    public void Dispose() => _store.Dispose();

    public void Destroy()
    {
        Dispose();
        _files.DeleteAll();
    }

    /// <summary>Returns the databases and the incomplete transactions as of the last commit.</summary>
    internal PageImage CapturePages() => _store.Capture(_view.Run, _view.ListDatabases());

    private void Publish()
    {
        // Databases are never deleted under rules 1, so their count shows whether the list has changed.
        ulong changedAt = (ulong)_catalog.Databases.Count;
        TreeView view = TreeView.Empty with { Run = _catalog.Run, LoadedAt = changedAt };
        foreach (PageDatabase database in _catalog.Databases.Values.OrderBy(static database => database.Id))
        {
            var node = new TreeNode(database.Id, TreeEntryKind.Database)
            {
                Name = TreePath.Of(database.Name).Bytes.ToArray(),
                StoreFile = database.Id,
            };
            var file = new DatabaseFile(node.Id, database.PageSize, database.Size, database.Last);
            view = view.Attach(node, changedAt).WithFile(database.Id, file);
        }

        _view = view;
    }

    private LegacyPages OpenPages(PageImage image, PageDatabase database)
    {
        lock (_indexing)
        {
            // An index that failed halfway must not be reused.
            PageMap? index = _index;
            _index = null;
            if (index is null || !index.TryExtend(image.Journals))
            {
                index = new PageMap(image.Journals, CancellationToken.None);
            }

            _index = index;
            return new LegacyPages(image, database, index.CopyPlaces(database.Name), index.FloorOf(database.Name));
        }
    }

    private sealed class Image(LegacyReplica replica, TreeView view, PageImage image) : TreeImage(view)
    {
        internal override IPageSource OpenPages(int storeFile) => replica.OpenPages(image, Find(storeFile));

        internal override void CopyDatabase(int storeFile, IDiskFile to, CancellationToken cancellation)
        {
            PageDatabase database = Find(storeFile);
            image.Copy(database, to, cancellation);
            image.Complete(database, to, cancellation);
        }

        protected override void Close() => image.Dispose();

        private PageDatabase Find(int storeFile) => image.Databases.First(database => database.Id == storeFile);
    }
}
