namespace Graft.Sqlite;

/// <summary><content>The node's interface for effects replication.</content></summary>
public sealed partial class SqliteStateMachine : IExecutingStateMachine
{
    bool IExecutingStateMachine.CanExecute =>
        _replica is EffectsReplica effects
            ? effects.CanExecute && effects.Extensions.Problem is null
            : EngineConfig.InForce is not { } agreed || agreed.Value == EngineConfig.Current.Fingerprint.Value;

    string? IExecutingStateMachine.WhyNotExecute => Extensions.Problem;

    string? IExecutingStateMachine.LoadedExtensions => Extensions.Available;

    IEnumerable<(string Label, string Hash)> IExecutingStateMachine.ExtensionFiles =>
        Extensions.Loaded.Select(static each => (each.Label, each.Code.Digest));

    long IExecutingStateMachine.FreeBytes => _services.Space?.Recent.FreeBytes ?? long.MaxValue;

    long IExecutingStateMachine.DiskBytes => _services.Space?.Recent.TotalBytes ?? long.MaxValue;

    long IDiskStateMachine.StateBytes => DatabaseBytes;

    // A SqliteImage copies the database to a temporary file first.
    int IDiskStateMachine.SnapshotCopies => _replica is StatementReplica ? 2 : 1;

    long IDiskStateMachine.ReclaimableBytes => (_replica as EffectsReplica)?.ReclaimableBytes ?? 0;

    long IDiskStateMachine.JournalBytes => (_replica as EffectsReplica)?.JournalBytes ?? 0;

    long IDiskStateMachine.ReusableBytes => _services.Space?.ReusableBytes ?? 0;

    bool IDiskStateMachine.KnowsGrowth => _replica is EffectsReplica;

    long IDiskStateMachine.PendingBytes => (_replica as EffectsReplica)?.PendingBytes ?? 0;

    bool IExecutingStateMachine.HasFlushingImages => _replica is EffectsReplica;

    bool IExecutingStateMachine.KeepsReplacedState => _keepsReplaced && _services.Files.KeepsReplaced;

    /// <summary>The writes, queries and transactions that are running on this node.</summary>
    internal ActivityMonitor Activity => _services.Queries.Activity;

    /// <summary>The last committed execution; the default value under statement replication. Thread-safe.</summary>
    internal ExecutionId LastExecution => (_replica as EffectsReplica)?.LastExecution ?? default;

    /// <summary>An upper bound on the size of a copy of the database, which includes the WAL's pages.</summary>
    internal long CopyBytesMax => DatabaseBytes + (_replica?.JournalBytes ?? 0);

    /// <summary>The time that this node needs to read the whole database for a state comparison.</summary>
    internal TimeSpan DigestTime => TimeSpan.FromSeconds(DatabaseBytes / _services.Options.DigestBytesPerSecond);

    /// <summary>
    /// Structural damage in pages that match their hashes, which is the same on every node; null if none is known.
    /// Thread-safe.
    /// </summary>
    internal string? StructuralDamage => (_replica as EffectsReplica)?.Damage;

    /// <summary>
    /// Whether the cluster is past its agreement on an engine. Unlike <see cref="HasAgreed"/>, this includes an
    /// agreement that damage has made unreadable. Thread-safe.
    /// </summary>
    internal bool IsPastAgreement => HasAgreed || _replica is EffectsReplica { Settings: null };

    /// <summary>
    /// Whether this node creates a new database with effects replication. Only a node that drives this state machine
    /// directly, and has therefore attached the alarm, can open an executor.
    /// </summary>
    internal bool CreatesWithEffects =>
        _services.Options.StatementRules is null
        && _services.Alarm is not null
        && EngineConfig.Engines.Own.Rules.AllowsEffects;

    /// <inheritdoc cref="ReplicaServices.Space"/>
    internal DiskSpace? Space => _services.Space;

    // The live pages are written to a copy and to the WAL, or to the executor's copy, the log and the new base file.
    private long VacuumBytes => (_replica is EffectsReplica ? 3 : 2) * (DatabaseBytes - (Space?.ReusableBytes ?? 0));

    private static bool IsVacuum(ReadOnlyMemory<byte> command) =>
        SqlCommandCodec.PeekOwnKind(command) == SqlCommandKind.Vacuum;

    /// <summary>Pins the committed pages, for the simulator's comparisons; null under statement replication.</summary>
    internal ExecutorPin? PinPages() => (_replica as EffectsReplica)?.PinForExecutor();

    /// <summary>Encodes the command that switches to effects replication, and agrees on an engine if needed.</summary>
    /// <param name="onlyIfNew">Whether the leader must reject the command for a database that already exists.</param>
    internal byte[] SwitchCommand(bool onlyIfNew) =>
        SqlCommandCodec.EncodeSwitch(EngineConfig.Engines.Own.Fingerprint, onlyIfNew);

    void IExecutingStateMachine.Attach(Action<string> alarm, Action<Exception> halt) =>
        (_services.Alarm, _services.Halt) = (alarm, halt);

    void IDiskStateMachine.ReclaimSpace(bool cancelsReaders) => (_replica as EffectsReplica)?.Reclaim(cancelsReaders);

    void IDiskStateMachine.AttachDisk(DiskAccount account) => _services.DiskAccount = account;

    long IDiskStateMachine.SpaceFor(ReadOnlyMemory<byte> command) => IsVacuum(command) ? VacuumBytes : 0;

    string? IExecutingStateMachine.WhyNotSwitch()
    {
        long needed = SwitchPlan.Copies * CopyBytesMax;
        return _replica is StatementReplica && _services.Space is { } space && !space.HasSpaceFor(needed)
            ? $"needs {(needed >> 20) + 1} MiB of free disk space beyond its reserve for three copies of the "
                + $"database, but has {space.FreeBytes >> 20} MiB in total"
            : null;
    }

    bool IExecutingStateMachine.SwitchesToEffects(ReadOnlyMemory<byte> command) => SqlExecutors.IsSwitch(command);

    bool IExecutingStateMachine.NeedsIndex(ReadOnlyMemory<byte> command) => SqlExecutors.NeedsIndex(command);

    bool IExecutingStateMachine.IsBackground(ReadOnlyMemory<byte> command) => LockUses.IsBackground(command);

    string? IExecutingStateMachine.BlockingWork => Activity.FindBlockingWork();

    string? IExecutingStateMachine.Damage => StructuralDamage;

    void IExecutingStateMachine.ReportWaiters(bool hasAny) => Activity.SetQueuedWrites(hasAny);

    bool IExecutingStateMachine.CommitsSlowly(ReadOnlySpan<byte> effects) => SqlEffects.NeedsFlush(effects);

    ValueTask<ICommandExecutor> IExecutingStateMachine.OpenExecutorAsync(ExecutionId last, int partBytesMax) =>
        SqlExecutors.OpenAsync(
            CreateExecutorHost(
                Replica is EffectsReplica effects ? effects.PinForExecutor : null,
                _services.Options.Observer
            ),
            last,
            partBytesMax
        );

    private ExecutorHost CreateExecutorHost(Func<ExecutorPin>? pin, IWriterObserver? observer)
    {
        IReplica replica = Replica;
        var effects = replica as EffectsReplica;
        return new ExecutorHost
        {
            Engines = EngineConfig.Engines,
            Engine = EngineConfig.Current,
            Extensions = Extensions,
            Files = _services.Files,
            OpenFiles = _services.OpenFiles,
            ExpensiveStatements = _services.ExpensiveStatements,
            ReportDamage = damage => effects?.ReportDamage(damage),
            Inline = _services.Options.Inline,
            Time = _services.Time,
            Activity = Activity,
            InitialSettings = _services.Options.InitialSettings,
            Space = _services.Space,
            Spool = effects?.Spool,
            HeldCommits = _heldCommits,
            Memory = Memory,
            SharedPages = _services.SharedPages,
            Idle = _services.NamedBudgets?.Idle,
            Pin = pin,
            KnownSettings = () => effects?.SettingRows,
            OpenSwitchSource = replica switch
            {
                EmptyReplica empty => empty.OpenConnection,
                StatementReplica statements => statements.OpenConnection,
                _ => null,
            },
            Observer = observer,
        };
    }

    async ValueTask IExecutingStateMachine.StagePartAsync(int number, ReadOnlyMemory<byte> part)
    {
        _reexecutor?.Commit.Add(number, part.Span);
        await _services.Writer.RunAsync(() => EffectsTarget().Stage(number, part.Span));
    }

    async ValueTask IExecutingStateMachine.DiscardPartsAsync() => await _services.Writer.RunAsync(RollBack);

    async ValueTask<bool> IExecutingStateMachine.ApplyEffectsAsync(AppliedEffects effects)
    {
        bool isObserved = _reexecutor is not null && await _reexecutor.ObserveAsync(effects);

        // Patching pages needs little stack and less time than waking the writer thread.
        bool mustCommit = await _services.Writer.RunShortAsync(
            static call => call.Machine.EffectsTarget().Apply(call.Effects),
            (Machine: this, Effects: effects)
        );
        return mustCommit || isObserved;
    }

    private Reexecutor? CreateReexecutor() =>
        _services.Options.Observer is { } observer
            ? new(observer, () => ((EffectsReplica)Replica).PinForExecutor(), CreateExecutorHost)
            : null;

    // Before the switch, effects go to the replica that will succeed the current one.
    private EffectsReplica EffectsTarget() => (EffectsReplica)ReplicaFor(ReplicationMode.Effects);
}
