using Graft.Consensus;
using Graft.Storage;

namespace Graft.DatabasePages;

/// <summary>
/// The state machine for SQLite databases that an application writes directly. Its commands are the pages of the
/// application's transactions.
/// </summary>
/// <remarks>
/// Every node, including the one that runs the application, keeps a private copy of the databases. The application's
/// files are created from that copy at each start. The copy is thus identical on all nodes, even if the application
/// dies mid-transaction (docs/internals/pages.md).
/// </remarks>
internal sealed class PageStateMachine(PageOptions options, TimeProvider time)
    : IDiskStateMachine,
        IDigest,
        IAsyncDisposable
{
    private readonly PageCatalog _catalog = new();
    private PageStore? _store;
    private PageRestore? _restored;
    private string _directory = "";

    /// <inheritdoc/>
    public LogIndex Durable => _store?.Durable ?? LogIndex.Zero;

    bool IDiskStateMachine.IsUnreadOnFollowers => true;

    /// <inheritdoc cref="PageStore.IsDiscarded"/>
    internal bool IsDiscarded => _store is { IsDiscarded: true };

    /// <summary>
    /// The latest run. Must not be read concurrently with other calls to the state machine, so use
    /// <see cref="GraftGroup.VisitAsync"/>.
    /// </summary>
    internal LastRun Run => _catalog.Run;

    private PageStore Store => _store ?? throw new InvalidOperationException("The page store is not open.");

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        _directory = Path.GetFullPath(Path.Combine(options.Directory, context.Group.ToString()));
        _store = new PageStore(new PageFiles(options.Disk ?? new FileDisk(_directory)), options, _catalog);
        return ValueTask.FromResult(_store.Open());
    }

    /// <inheritdoc/>
    public ValueTask ApplyAsync(CommandBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        for (int i = 0; i < batch.Count; i++)
        {
            LogIndex index = batch.At(i).Index;
            PageCommand? command = PageCommand.TryRead(batch[i]);
            PageAnswer result = _catalog.Apply(command, index.Value);
            if (result.Verdict == PageVerdict.Done)
            {
                Store.Add(index, batch[i]);
            }
            else if (result.IsDropped)
            {
                // Journal the drop, because the catalog is rebuilt from the journal after a restart and must match that
                // of other nodes.
                Store.Add(index, command!.Value.EncodeDrop());
            }

            batch.Answer(i, result.Encode());
        }

        return default;
    }

    /// <inheritdoc/>
    public ValueTask CommitAsync(StateCommit commit)
    {
        ArgumentNullException.ThrowIfNull(commit);
        if (_restored is { } restored)
        {
            _restored = null;
            Store.Install(restored, commit);
        }
        else
        {
            Store.Commit(commit);
        }

        return default;
    }

    /// <inheritdoc/>
    public bool TryLeaveOpen() => _restored is null && Store.TryLeaveOpen();

    /// <inheritdoc/>
    public ValueTask CheckpointAsync()
    {
        Store.Checkpoint();
        return default;
    }

    /// <summary>
    /// Accepts commands that discard a transaction's parts even on a full disk, because those parts may have filled the
    /// disk.
    /// </summary>
    /// <inheritdoc/>
    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        !isDiskFull || PageCommand.FreesSpace(command.Span);

    /// <summary>Returns the list of databases, or the pages of the named one.</summary>
    /// <inheritdoc/>
    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        using PageImage image = Store.Capture();
        return await PageQuery.AnswerAsync(image, query, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<IStateImage> CaptureAsync() =>
        ValueTask.FromResult<IStateImage>(new PageSnapshot(Store.Capture()));

    /// <inheritdoc/>
    public ValueTask RestoreAsync(Stream image)
    {
        PageRestore restored = Store.BeginRestore();
        restored.Read(image);
        _restored = restored;
        return default;
    }

    /// <inheritdoc/>
    public ValueTask<IStateDigest?> BeginDigestAsync() =>
        ValueTask.FromResult<IStateDigest?>(new PageDigest(Store.Capture(), PauseAsync));

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _store?.Dispose();
        return default;
    }

    /// <summary>
    /// Captures the current state of the databases, to create the application's files from. Must not run concurrently
    /// with other calls to the state machine.
    /// </summary>
    internal PageSource OpenSource()
    {
        PageImage image = Store.Capture();
        return new PageSource(image, database =>
            options.Disk is null && Store.FileOf(database) is { } name ? Path.Combine(_directory, name) : null
        );
    }

    // Throttles the digest to DigestBytesPerSecond.
    private async ValueTask PauseAsync(int bytes)
    {
        if (!options.Inline)
        {
            await Task.Delay(TimeSpan.FromSeconds((double)bytes / options.DigestBytesPerSecond), time);
        }
    }
}
