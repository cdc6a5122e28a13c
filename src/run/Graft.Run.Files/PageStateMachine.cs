using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// The state machine for the files that an application writes directly. Its commands are the pages of the application's
/// SQLite transactions, and changes to a tree of ordinary files.
/// </summary>
/// <remarks>
/// <para>
/// Every node, including the one that runs the application, keeps a private replica. The application's files are
/// created from that replica. The replica is thus identical on all nodes, even if the application dies mid-transaction
/// (docs/internals/pages.md).
/// </para>
/// <para>
/// A log starts under rules 1, and <see cref="PageCommand.Switch"/> changes it to rules 2 (<see cref="TreeReplica"/>).
/// That is the first command of a new cluster, so only old data needs <see cref="LegacyReplica"/>. The internal members
/// are thread-safe. They show a command by the time that its sender has the result, even if the commit is deferred.
/// </para>
/// </remarks>
internal sealed class PageStateMachine(PageOptions options, TimeProvider time)
    : IRepairableStateMachine,
        IDigest,
        IMachineStop,
        ISetupGate,
        IAsyncDisposable
{
    // Keeps the replica from being exchanged and destroyed while a reader captures it.
    private readonly Lock _gate = new();
    private volatile IPageReplica? _replica;

    // The replica that takes over at the next commit, and the node's rows that it inherits from its predecessor.
    private IPageReplica? _successor;
    private IReadOnlyList<StateRow> _inheritedRows = [];

    // During a repair, the closed replica whose tree readers still see. An older tree would roll back mirrored files.
    private volatile IPageReplica? _damaged;
    private IDisk? _disk;
    private DiskAccount? _account;
    private volatile DiskSpace? _space;
    private Action<string> _notice = static _ => { };
    private Action<Exception> _halt = static _ => { };

    /// <inheritdoc/>
    public LogIndex Durable => _replica?.Durable ?? LogIndex.Zero;

    /// <summary>
    /// Counts the space that the commits of incomplete transactions will need. Always false under rules 1.
    /// </summary>
    /// <inheritdoc/>
    public bool IsDiskFull =>
        _replica is TreeReplica tree && _space is { } space && (space.IsShortOf(tree.PartsBytes) || space.IsWaiting);

    /// <inheritdoc cref="TrashPolicy.FindUsage"/>
    /// <remarks>The limit on bytes doesn't count the pages of databases.</remarks>
    internal (long Stored, long Capacity) Usage =>
        (
            ((IDiskStateMachine)this).StateBytes,
            Math.Min(
                _account?.StateBytesMax ?? long.MaxValue,
                options.Limits.BytesMax + ((_replica as TreeReplica)?.DatabaseBytes ?? 0)
            )
        );

    bool IDiskStateMachine.IsUnreadOnFollowers => true;

    long IDiskStateMachine.StateBytes => (_replica as TreeReplica)?.StateBytes ?? 0;

    long IDiskStateMachine.ReclaimableBytes => (_replica as TreeReplica)?.ReclaimableBytes ?? 0;

    long IDiskStateMachine.JournalBytes => (_replica as TreeReplica)?.JournalBytes ?? 0;

    long IDiskStateMachine.PendingBytes => (_replica as TreeReplica)?.PendingBytes ?? 0;

    long IDiskStateMachine.ReusableBytes => _space?.ReusableBytes ?? 0;

    bool IDiskStateMachine.KnowsGrowth => true;

    /// <summary>The newest rules that this version can apply.</summary>
    internal static int RulesMax => SlotTable.Rules;

    /// <summary>
    /// The rules in force on this node: 1 before the switch or before the state is open, and 2 afterwards.
    /// </summary>
    internal int Rules => Visible?.Rules ?? 1;

    /// <summary>Why a switch would be refused now, or null. Meaningful only under rules 1.</summary>
    internal string? SwitchProblem => TreeReplica.CheckNames(View.ListDatabases());

    /// <inheritdoc cref="IPageReplica.IsDiscarded"/>
    internal bool IsDiscarded => _replica is { IsDiscarded: true };

    /// <summary>The latest run.</summary>
    internal LastRun Run => View.Run;

    /// <summary>The newest state of the tree. Under rules 1, the databases are its only entries.</summary>
    internal ITreeReader Tree => field ??= new NewestTree(this);

    bool IRepairableStateMachine.IsDamaged => IsDiscarded || _successor is { IsDiscarded: true };

    TrackedFiles? IRepairableStateMachine.Files => _disk?.Tracking();

    // Reads the replica first, because a repair sets the two fields in the opposite order.
    private IPageReplica? Visible => _replica is { } replica ? _damaged ?? replica : null;

    private TreeView View => Visible?.View ?? TreeView.Empty;

    private IPageReplica Replica => _replica ?? throw new InvalidOperationException("The page store is not open.");

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        string directory = Path.GetFullPath(Path.Combine(options.Directory, context.Group.ToString()));
        _disk = options.Disk ?? new FileDisk(directory);
        _disk.CreateDirectory(string.Empty);
        if (options.Disk is null || options.MeasureDisk is not null)
        {
            _space = new DiskSpace(
                () =>
                    options.MeasureDisk?.Invoke() is var (free, total) ? new(free, total) : DiskCapacity.Of(directory),
                time,
                _account
            )
            {
                OnWaiting = () =>
                    _notice(
                        "The disk is full, so this node can't store changes to the application's files. "
                            + "Free disk space."
                    ),
            };
        }

        TreeReplica? tree = TreeReplica.Exists(_disk) ? OpenTree() : null;
        if (tree?.DiscardReason is { } damage)
        {
            _notice(
                $"This node's replica of the application's files is rebuilt from the log. Check the disk. {damage}"
            );
        }

        if (tree is { HasState: false })
        {
            // The switch or restore was interrupted and is applied again, or the store was damaged.
            tree.Destroy();
            tree = null;
        }

        var files = new PageFiles(_disk);
        bool isLegacy = tree is null && files.ListJournals().Count > 0;
        IPageReplica replica = isLegacy ? NewLegacy() : (IPageReplica?)tree ?? new EmptyReplica();
        _replica = replica;
        IReadOnlyList<StateRow> rows = replica.Open();
        if (!isLegacy)
        {
            files.DeleteAll();
        }

        return ValueTask.FromResult(rows);
    }

    /// <inheritdoc/>
    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        for (int i = 0; i < batch.Count; i++)
        {
            IPageReplica replica = _successor ?? Replica;
            LogIndex index = batch.At(i).Index;
            PageAnswer result = replica switch
            {
                EmptyReplica empty => ApplyFirst(empty, batch[i], index),
                LegacyReplica legacy when PageCommand.IsSwitch(batch[i].Span) => await SwitchAsync(legacy, index),
                _ => replica.Apply(batch[i], index),
            };

            // The databases of the previous format were complete before the switch.
            ((_successor ?? Replica) as TreeReplica)?.RecordCompletion(
                replica is TreeReplica ? batch.At(i).Time : DateTimeOffset.UnixEpoch
            );
            batch.Answer(i, result.Encode());
        }
    }

    /// <summary>The switch copies the committed state, so all earlier commands must be committed first.</summary>
    /// <inheritdoc/>
    public bool StandsAlone(ReadOnlyMemory<byte> command) => PageCommand.IsSwitch(command.Span);

    bool IDiskStateMachine.HaltsOlderReleases(ReadOnlyMemory<byte> command) => PageCommand.IsSwitch(command.Span);

    /// <inheritdoc/>
    public bool TryLeaveOpen() => _successor is null && Replica.TryDeferCommit();

    void IDiskStateMachine.ReportTo(Action<string> notice, Action<Exception> halt) => (_notice, _halt) = (notice, halt);

    void IDiskStateMachine.AttachDisk(DiskAccount account) => _account = account;

    long IDiskStateMachine.GrowthOf(ReadOnlyMemory<byte> command) => (_replica as TreeReplica)?.GrowthOf(command) ?? 0;

    void IDiskStateMachine.ReclaimSpace(bool cancelsReaders) => (_replica as TreeReplica)?.Reclaim(cancelsReaders);

    /// <inheritdoc/>
    public void Abandon() => _space?.CancelWaits();

    /// <inheritdoc/>
    public ValueTask CommitAsync(StateCommit commit)
    {
        ArgumentNullException.ThrowIfNull(commit);
        if (_successor is { } successor)
        {
            Exchange(successor, commit);
        }
        else
        {
            Replica.Commit(commit);
        }

        return default;
    }

    /// <inheritdoc/>
    public ValueTask CheckpointAsync()
    {
        Replica.Checkpoint();
        return default;
    }

    /// <summary>
    /// Accepts commands that only delete files or discard staged data even on a full disk, because that data may have
    /// filled the disk.
    /// </summary>
    /// <inheritdoc/>
    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        !isDiskFull || PageCommand.FreesSpace(command.Span) || TreeBatchReader.FreesSpace(command, Tree);

    // A new cluster switches before its first run, which may be before the other nodes have joined.
    bool ISetupGate.IsSetup(ReadOnlyMemory<byte> command) => PageCommand.IsSwitch(command.Span);

    ReadOnlyMemory<byte> ICommandGate.Admit(ReadOnlyMemory<byte> command) => command;

    /// <summary>Returns the list of databases, or the pages of the named one.</summary>
    /// <inheritdoc/>
    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        using TreeImage image = OpenImage();
        return ValueTask.FromResult(PageQuery.Answer(image, query));
    }

    /// <inheritdoc/>
    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult(Replica.CaptureSnapshot());

    /// <inheritdoc/>
    public ValueTask RestoreAsync(Stream image)
    {
        ArgumentNullException.ThrowIfNull(image);
        Span<byte> magic = stackalloc byte[sizeof(uint)];
        image.ReadExactly(magic);
        switch (BinaryPrimitives.ReadUInt32LittleEndian(magic), Replica)
        {
            case (TreeSnapshot.Magic, not TreeReplica):
                _successor = OpenTree();
                break;
            case (CatalogCodec.SnapshotMagic, not LegacyReplica):
                _successor = NewLegacy();
                _successor.Open();
                break;
            case (not (TreeSnapshot.Magic or CatalogCodec.SnapshotMagic), _):
                throw new InvalidDataException(
                    "The snapshot is not a snapshot of an application's files, or was written by a newer version of "
                        + "Graft (wrong magic number)."
                );
        }

        (_successor ?? Replica).Restore(image);
        return default;
    }

    /// <inheritdoc/>
    public ValueTask<IStateDigest?> BeginDigestAsync() => ValueTask.FromResult<IStateDigest?>(Replica.BeginDigest());

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _successor?.Dispose();
        _replica?.Dispose();
        return default;
    }

    ValueTask IRepairableStateMachine.BeginRepairAsync()
    {
        _disk!.Tracking()?.Clear();
        lock (_gate)
        {
            _damaged ??= _replica;
        }

        _successor?.Dispose();
        (_successor, _inheritedRows) = (null, []);
        Replica.Dispose();
        new PageFiles(_disk!).DeleteAll();
        TreeReplica.SetAside(_disk!);
        _replica = new EmptyReplica();
        return default;
    }

    void IRepairableStateMachine.DeleteDamagedFiles() => TreeReplica.DeleteFailed(_disk!);

    void IRepairableStateMachine.EndRepair() => _damaged = null;

    /// <inheritdoc cref="BatchApplier.Accepts"/>
    internal bool Accepts(ReadOnlyMemory<byte> batch) =>
        _damaged is null && _replica is TreeReplica tree && tree.Accepts(batch);

    /// <summary>Captures the whole tree.</summary>
    internal IFrozenTree Freeze() => OpenImage();

    /// <summary>Captures the databases, to create the application's files from.</summary>
    internal PageSource OpenSource() => new(OpenImage());

    private TreeReplica OpenTree() => new(_disk!, options, _space, failure => _halt(failure));

    private LegacyReplica NewLegacy() => new(_disk!, options, PauseAsync);

    private TreeImage OpenImage()
    {
        lock (_gate)
        {
            return _damaged is null
                ? Replica.Capture()
                : throw new IOException("This node is repairing its replica of the application's data. Try again.");
        }
    }

    private PageAnswer ApplyFirst(EmptyReplica empty, ReadOnlyMemory<byte> command, LogIndex index)
    {
        _inheritedRows = empty.Rows;
        if (PageCommand.IsSwitch(command.Span))
        {
            TreeReplica tree = OpenTree();
            _successor = tree;
            tree.Create(run: default, index);
            return default;
        }

        _successor = NewLegacy();
        _successor.Open();
        return _successor.Apply(command, index);
    }

    private async ValueTask<PageAnswer> SwitchAsync(LegacyReplica legacy, LogIndex index)
    {
        Invariant.Check(!legacy.HasChanges);
        using PageImage image = legacy.CapturePages();
        if (TreeReplica.CheckNames(image.Databases) is { } problem)
        {
            return new PageAnswer(PageVerdict.Refused, problem);
        }

        TreeReplica tree = OpenTree();
        (_successor, _inheritedRows) = (tree, legacy.Rows);
        await tree.MigrateAsync(image, index);
        return default;
    }

    // The first commit of a migrated or restored state is durable, so a crash leaves at least one complete state. If it
    // leaves both, the tree is opened.
    private void Exchange(IPageReplica successor, StateCommit commit)
    {
        successor.Commit(commit.ReplacesRows ? commit : commit with { Rows = [.. _inheritedRows, .. commit.Rows] });
        _inheritedRows = [];
        IPageReplica previous = Replica;
        lock (_gate)
        {
            (_replica, _successor) = (successor, null);
        }

        previous.Destroy();
    }

    // Throttles the digest to DigestBytesPerSecond.
    private async ValueTask PauseAsync(int bytes)
    {
        if (!options.Inline)
        {
            await Task.Delay(TimeSpan.FromSeconds((double)bytes / options.DigestBytesPerSecond), time);
        }
    }

    private sealed class NewestTree(PageStateMachine machine) : TreeReader
    {
        internal override TreeView View => machine.View;

        public override ITreeContent? Open(TreePath path)
        {
            if (View.Find(path) is null or { Kind: TreeEntryKind.Directory })
            {
                return null;
            }

            using TreeImage image = machine.OpenImage();
            return image.Open(path);
        }
    }
}
