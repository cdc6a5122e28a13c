using Graft.Consensus;
using Graft.Storage;

namespace Graft.DatabasePages;

/// <summary>
/// SQLite databases of a program that writes them itself: commands are the pages of its transactions.
/// </summary>
/// <remarks>
/// Every node has a copy of the databases that no program opens, the one that the program runs on too. A program gets
/// files made from it at each start. The copy is thus the same on all nodes, whatever becomes of a program in the midst
/// of a transaction (docs/internals/pages.md).
/// </remarks>
internal sealed class PageStateMachine(PageOptions options, TimeProvider time)
    : IDiskStateMachine, IDigest, IAsyncDisposable
{
    private readonly PageCatalog _catalog = new();
    private PageStore? _store;
    private PageRestore? _restored;
    private string _directory = "";

    /// <inheritdoc/>
    public LogIndex Durable => _store?.Durable ?? LogIndex.Zero;

    bool IDiskStateMachine.IsUnreadOnFollowers => true;

    /// <inheritdoc cref="PageStore.IsGivenUp"/>
    internal bool IsGivenUp => _store is { IsGivenUp: true };

    /// <summary>The last run. In the state machine's turn.</summary>
    internal LastRun Run => _catalog.Run;

    private PageStore Store => _store ?? throw new InvalidOperationException("The copy isn't open.");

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
            PageAnswer answer = _catalog.Apply(command, index.Value);
            if (answer.Verdict == PageVerdict.Done)
            {
                Store.Add(index, batch[i]);
            }
            else if (answer.IsDropped)
            {
                // After a restart the catalog is made from what was added, and has to be the same as on other nodes.
                Store.Add(index, command!.Value.EncodeDrop());
            }

            batch.Answer(i, answer.Encode());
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
    /// What voids the parts of a transaction is taken on a full disk too: they may be what fills it, and stay until
    /// then.
    /// </summary>
    /// <inheritdoc/>
    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        !isDiskFull || PageCommand.MakesRoom(command.Span);

    /// <summary>Says which databases there are.</summary>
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
    /// Takes hold of the databases as they are, to make files from them. In the state machine's turn.
    /// </summary>
    internal PageSource OpenSource()
    {
        PageImage image = Store.Capture();
        return new PageSource(
            image,
            database => options.Disk is null && Store.FileOf(database) is { } name
                ? Path.Combine(_directory, name)
                : null);
    }

    // A tenth of a second for what may be read in one.
    private async ValueTask PauseAsync(int bytes)
    {
        if (!options.Inline)
        {
            await Task.Delay(TimeSpan.FromSeconds((double)bytes / options.DigestBytesPerSecond), time);
        }
    }
}
