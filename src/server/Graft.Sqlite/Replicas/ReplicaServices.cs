using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>The parts of a state machine that both replication modes use, and that outlive a change of mode.</summary>
internal sealed class ReplicaServices
{
    private const uint NamedRecentResults = 256;
    private const int QuotaSlots = 3;
    private const long SpilledBytesMax = 4L << 30;

    private readonly Func<IReplica?> _current;
    private volatile Generations? _files;
    private volatile DiskSpace? _space;

    // The readers of the open database, or of the previous database during a replacement.
    private volatile ReaderPool? _readers;
    private TemporaryBudget? _temporary;
    private volatile TemporaryBudget? _spilled;
    private bool _hasFreedSpace;

    /// <summary>Loads the SQLite library and starts the writer thread.</summary>
    /// <param name="options">The validated options.</param>
    /// <param name="current">Returns the replica in use; null before the database is opened.</param>
    /// <exception cref="SqliteLibraryException">The library is missing or unusable.</exception>
    internal ReplicaServices(SqliteOptions options, Func<IReplica?> current)
    {
        (Options, _current) = (options, current);
        Queries = new QueryService(() => ForClient(_readers), Accounts, Suspect, NewAnswer, Time, options.Inline)
        {
            RecentResults = options.IsNamed ? new(NamedRecentResults, keepsLarge: false) : new(),
        };
        Budgets = options.Budgets ?? options.CreateBudgets();
        Loads = NamedBudgets is null ? null : new(Budgets.Loads, QuotaSlots, Time);
        Backups = NamedBudgets is null ? null : new(Budgets.Backups, QuotaSlots, Time);
        Memory = options.IsNamed ? Budgets.Memory?.ForDatabase() : Budgets.Memory;
        var library = SqliteLibrary.Load(options.Library);
        library = Memory is null ? library : MeteredLibraries.For(library);
        string? enginesDirectory = options is { Disk: null, Inline: false }
            ? Path.GetFullPath(Path.Combine(options.Directory, "engines"))
            : null;
        EngineConfig = new ClusterEngineConfig(
            new Engines(
                new Engine(library, options.ForeignKeys, options.Rules),
                enginesDirectory,
                followsForeignKeys: options.ExplicitForeignKeys is null
            )
        )
        {
            Extensions = ExtensionCheck.Load(options.Extensions, library),
            ReplicatesEffects = () => current()?.Mode == ReplicationMode.Effects,
        };
        Conversion = new ConversionGate(EngineConfig, () => Alarm is null) { IsHeld = options.HoldsConversion };
        Writer = new SqliteWorker("SQLite writer", options.Inline, keepsCaller: true, isOnDemand: options.IsNamed);
        Transactions = new TransactionManager(
            GetTransactionSource,
            Writer,
            Accounts,
            NewAnswer,
            Time,
            options.Inline,
            Budgets,
            Memory,
            options.IsNamed
        )
        {
            Failed = Suspect,
            Activity = Queries.Activity,
            TimeLimit = () => ClusterSettings?[ClusterSetting.WriteTimeLimit] ?? TimeSpan.Zero,
            LockLimit = () => ClusterSettings?[ClusterSetting.WriteLock] ?? TimeSpan.Zero,
        };
        Named = new NamedState(Queries.Activity, options.IsNamed);
        Changes = new ChangeService(Queries, Accounts, Time, Transactions.NewId);
        Upkeep = new DatabaseUpkeep(Queries, Time);
    }

    internal static InvalidOperationException NotOpen => new("The database isn't open.");

    internal SqliteOptions Options { get; }

    internal TimeProvider Time => Options.Clock;

    /// <summary>SQLite's share of the node's memory budget; null if the node has no budget.</summary>
    internal SqliteMemory? Memory { get; }

    internal NodeBudgets Budgets { get; }

    /// <inheritdoc cref="ExecutorHost.SharedPages"/>
    internal SharedPageBudget? SharedPages => Options.IsNamed ? Budgets.Pages : null;

    /// <summary>The budgets for which a named database's work waits; otherwise null, and in simulations.</summary>
    internal NodeBudgets? NamedBudgets => Options is { IsNamed: true, Inline: false } ? Budgets : null;

    /// <summary>A named database's part of <see cref="NodeBudgets.Loads"/>; null if it needs none.</summary>
    internal SlotQuota? Loads { get; }

    /// <summary>A named database's part of <see cref="NodeBudgets.Backups"/>; null if it needs none.</summary>
    internal SlotQuota? Backups { get; }

    /// <summary>The writer thread, which serializes changes to the state with the start of transactions.</summary>
    internal SqliteWorker Writer { get; }

    internal ClusterEngineConfig EngineConfig { get; }

    internal ConversionGate Conversion { get; }

    /// <inheritdoc cref="ClusterEngineConfig.Extensions"/>
    internal ExtensionSet Extensions => EngineConfig.Extensions;

    internal AccountStore Accounts { get; } = new();

    internal WebhookStore Webhooks { get; } = new();

    /// <summary>The settings as of the applied log; null if the cluster doesn't support them. Thread-safe.</summary>
    internal ClusterSettings? ClusterSettings
    {
        get => EngineConfig.Current.Rules.HasClusterSettings ? Volatile.Read(ref field) : null;
        set => Volatile.Write(ref field, value);
    }

    internal ExpensiveStatementCache ExpensiveStatements { get; } = new();

    internal QueryService Queries { get; }

    internal TransactionManager Transactions { get; }

    internal NamedState Named { get; }

    internal ChangeService Changes { get; }

    internal DatabaseUpkeep Upkeep { get; }

    /// <summary>Reports a problem to the operator, from any thread. Null unless a node drives the machine.</summary>
    internal Action<string>? Alarm { get; set; }

    /// <summary>Halts the node, from any thread. Null unless a node drives the machine.</summary>
    internal Action<Exception>? Halt { get; set; }

    /// <summary>The link to the node's disk governor. Null unless a node drives the machine.</summary>
    internal DiskAccount? DiskAccount { get; set; }

    /// <summary>Whether the database is being rebuilt after damage, and must not be read. Thread-safe.</summary>
    internal bool IsRepairing
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The files in the database's directory.</summary>
    internal Generations Files => _files ?? throw NotOpen;

    /// <summary>Like <see cref="Files"/>, but null before the directory is opened.</summary>
    internal Generations? FilesIfOpen => _files;

    /// <summary>The disk's free space; null if it is not monitored.</summary>
    internal DiskSpace? Space => _space;

    /// <summary>Waits for disk space and returns whether to retry; null if writes do not wait.</summary>
    internal Func<bool>? OnDiskFull { get; private set; }

    /// <summary>Opens the directory of a group, and deletes the files left over from a crash.</summary>
    internal void OpenDirectory(GroupId group)
    {
        string directory = Path.GetFullPath(Path.Combine(Options.Directory, group.ToString()));
        OnDiskFull = Options.OnDiskFull;
        if (Options is { Disk: null, Inline: false } or { FreeBytes: not null })
        {
            Func<DiskCapacity> measure = Options.FreeBytes is { } free
                ? () => new DiskCapacity(free(), long.MaxValue)
                : () => DiskCapacity.Of(directory);
#pragma warning disable RS0030 // A real disk fills in real time.
            _space = new DiskSpace(measure, TimeProvider.System, DiskAccount);
#pragma warning restore RS0030
            OnDiskFull = _space.Await;
        }
        else if (DiskAccount?.MeasureNodeDisk is { } simulated)
        {
            _space = new DiskSpace(simulated, Time, DiskAccount);
        }

        _temporary = new TemporaryBudget(Options.TemporaryBytesMax, _space, Budgets.TemporaryFiles);
        _spilled = new TemporaryBudget(SpilledBytesMax, _space);
        var files = new Generations(Options.Disk ?? new FileDisk(directory), directory, OnDiskFull);
        if (Options.TracksRebuild)
        {
            files.TrackRebuild();
        }

        _files = files;
    }

    internal RecentTemporaryNames TemporaryNames { get; } = new();

    /// <summary>Creates a connection factory for real files in the database's directory.</summary>
    internal ConnectionFactory OpenFiles(Engine engine)
    {
        string directory = Path.GetDirectoryName(Files.Current)!;
        var factory = new ConnectionFactory(
            engine,
            directory,
            Options.Disk is { } disk ? new DiskVfs(engine.Library, disk, Time) : null
        );
        factory.Writer.OnDiskFull = OnDiskFull;
        factory.Writer.IsDiskFull = _space is { } space ? () => space.IsUsedUp : null;
        factory.Temporary = _temporary;
        factory.TemporaryNames = TemporaryNames;
        factory.Times = Options is { Inline: true, CountsStatements: false } ? null : Queries.Times;
        return factory;
    }

    internal ReaderPool NewReaderPool(Func<Reader> open) =>
        new(open, Options.ReadersMax, Time, watches: !Options.Inline)
        {
            Memory = Memory,
            Shared = NamedBudgets is { } budgets ? (budgets.Queries, budgets.Idle) : null,
        };

    /// <summary>
    /// Moves queries to another generation of the database. Queries can start on any thread, and wait until the new
    /// generation is open. Running queries finish on the old one.
    /// </summary>
    /// <param name="open">Opens the new generation and returns its readers.</param>
    internal void ReplaceReaders(Func<ReaderPool> open)
    {
        ReaderPool? before = _readers;
        before?.Close();
        ReaderPool? next = null;
        try
        {
            _readers = next = open();
        }
        finally
        {
            before?.Retire(next);
        }
    }

    /// <summary>Records that a <c>VACUUM</c> has freed space on a nearly full disk.</summary>
    internal void RecordSpaceFreed() => Volatile.Write(ref _hasFreedSpace, true);

    /// <summary>Returns whether space was freed since the last call. Thread-safe.</summary>
    internal bool TakeSpaceFreed() => Interlocked.Exchange(ref _hasFreedSpace, false);

    /// <summary>Returns a part of the open database, for a client's request. Thread-safe.</summary>
    /// <exception cref="SqliteException">The database is being repaired.</exception>
    internal T ForClient<T>(T? part)
        where T : class =>
        IsRepairing
            ? throw new SqliteException(
                ResultCode.InputOutputRead,
                "This node is repairing its copy of the database. Try again, or use another node."
            )
            : part ?? throw NotOpen;

    private void Suspect(SqliteException failure) => _current()?.Suspect(failure);

    // Creates spill storage for a result that is consumed slowly. Returns null if the database is closed.
    private ScratchBytes? NewAnswer() =>
        _current()?.FactoryIfOpen is { } files && files.TryRetain()
            ? new ScratchBytes(files.CreateTemporaryFile, 0, _spilled!, TemporaryBudget.Current, files.Release)
            : null;

    private TransactionSource GetTransactionSource()
    {
        const string Action = "begin a transaction";
        IReplica replica = ForClient(_current());
        if (Conversion.BlocksConnections)
        {
            if (Conversion.Obstacle is not null && Conversion.WhyNot(Action) is { } reason)
            {
                // Unlike other rejections, this one reaches a remote client as an error that it doesn't retry.
                throw new TransactionRefusedException(new SqlFailure(SqlFailure.OfRequest, ResultCode.Error, reason));
            }

            Conversion.ThrowIfPending(Action);
        }

        return replica.Mode == ReplicationMode.Effects
            ? replica.Transactions ?? throw NotOpen
            : throw new OverloadedException(
                "can't begin a transaction, because the database is still being created; retry",
                TimeSpan.FromSeconds(1)
            );
    }
}
