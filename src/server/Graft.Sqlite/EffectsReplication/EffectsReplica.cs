using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// The replica under effects replication: the database is a file in a page store, entries patch its pages, and readers
/// pin its versions (docs/internals/sqlite-effects.md).
/// </summary>
internal sealed class EffectsReplica : IStoredReplica
{
    private const int PageBytes = FixedSettings.PageSize;
    private const int FlushesPerFold = 4;

    private readonly ReplicaServices _services;
    private readonly PageStore _store;
    private readonly EffectsWriter _writer;
    private readonly SettingsLoader _settings;
    private readonly StructureCheck _structure;
    private readonly ChangeNotifier _subscribers;
    private readonly Action<ReadOnlySpan<byte>, long> _stageChange;
    private volatile OpenGeneration? _open;
    private volatile bool _canExecute = true;

    /// <summary>Recovers the directory's page store, or creates an empty one.</summary>
    internal EffectsReplica(ReplicaServices services)
    {
        _services = services;
        SqliteOptions options = services.Options;
        _store = PageStore.Open(
            services.Files.Disk,
            Generations.StoreDirectory,
            new PageStoreOptions
            {
                Inline = options.Inline,
                OnDiskFull = services.OnDiskFull,
                OnFailure = failure =>
                {
                    services.Alarm?.Invoke($"The database's page store has failed. {failure.Message}");
                    services.Halt?.Invoke(failure);
                },
                RetainedBytesMax = options.RetainedBytesMax,
                FlushBytes = options.WalBytesMax,
                FoldBytes = long.CreateSaturating((Int128)options.WalBytesMax * FlushesPerFold),
                ScrubBytesPerSecond = options.DigestBytesPerSecond,
                Shared = services.SharedPages,
            }
        );
        _writer = new EffectsWriter(_store);
        Spool = new UploadSpool(services.Files, services.Space, services.Time, options.WalBytesMax);
        _subscribers = services.Changes.Notifier;
        _stageChange = _subscribers.Stage;
        _settings = new SettingsLoader(services, _store, ReloadSettings);
        _structure = new StructureCheck(services, PinForCheck, () => _canExecute);
    }

    public ReplicationMode Mode => ReplicationMode.Effects;

    public LogIndex Durable => _store.Durable;

    public bool IsDiscarded => _store.Failure is { IsStateLost: true };

    public bool HasReplacement => _writer.HasReplacement;

    public long DatabaseBytes => _store.FileBytes;

    public long JournalBytes => _store.Sizes.JournalBytes;

    public ConnectionFactory? FactoryIfOpen => _open?.Factory;

    public DatabaseSettings? Settings => _settings.Current;

    public TransactionSource? Transactions => _open?.Transactions;

    internal UploadSpool Spool { get; }

    /// <inheritdoc cref="PageStore.PendingBytes"/>
    internal long PendingBytes => _store.PendingBytes;

    /// <inheritdoc cref="PageStore.ReclaimableBytes"/>
    internal long ReclaimableBytes => _store.ReclaimableBytes;

    /// <summary>Whether the store has a committed state. False if the store is new or was discarded.</summary>
    internal bool HasState => _store.HasState;

    /// <inheritdoc cref="PageStore.DiscardReason"/>
    internal string? DiscardReason => _store.DiscardReason;

    /// <inheritdoc cref="EffectsWriter.LastCommitted"/>
    internal ExecutionId LastExecution => _writer.LastCommitted;

    /// <inheritdoc cref="SettingsLoader.Rows"/>
    internal SettingRows? SettingRows => _settings.Rows;

    /// <summary>Whether this node has the agreed engine.</summary>
    internal bool CanExecute => _canExecute;

    /// <summary>The extensions of the open connections. Thread-safe.</summary>
    internal ExtensionSet Extensions => _open?.Factory.Extensions ?? _services.Extensions;

    /// <inheritdoc cref="StructureCheck.Damage"/>
    internal string? Damage => _structure.Damage;

    private OpenGeneration Generation => _open ?? throw ReplicaServices.NotOpen;

    // Reading the settings parses the schema, which needs the writer thread's stack.
    private bool LoadsSettings => _writer.HasReplacement || _writer.Traits.HasFlag(EffectsTraits.ChangesSettings);

    public IReadOnlyList<StateRow> Open()
    {
        // A killed process may have left the marker's name in the OS cache, where it can still be lost.
        _services.Files.FlushNames();
        _services.ReplaceReaders(() => OpenConnections(_settings.Load()));
        CountFreePages();
        return [.. _store.Rows.Select(static row => new StateRow(row.Key, row.Value))];
    }

    /// <inheritdoc cref="IExecutingStateMachine.StagePartAsync"/>
    internal void Stage(int number, ReadOnlySpan<byte> part) => _writer.Stage(number, part);

    /// <inheritdoc cref="IExecutingStateMachine.ApplyEffectsAsync"/>
    internal bool Apply(in AppliedEffects applied)
    {
        var effects = SqlEffects.Read(applied.Effects.Span);
        _writer.Apply(
            effects,
            applied.Id,
            (long)applied.Effects.Length + applied.Result.Length + applied.Command.Length
        );
        _services.Queries.RecentResults.Record(applied.At.Index, applied.Result.ToArray());
        _services.Transactions.RecordClock();
        effects.ReportChanges(_stageChange);
        _services.Upkeep.OnApplied(applied, changesPages: effects.Change != PageChange.None);

        // Creating a temporary object counts as a schema change, but effects without pages have no traits.
        if (effects.Change == PageChange.None || effects.Traits.HasFlag(EffectsTraits.ChangesSchema))
        {
            _services.TemporaryNames.Scan(applied.Command.Span);
        }

        if (Transactions is { } open)
        {
            effects.ReportRowIds(open.Ids);
            open.LastTime = applied.At.Clock;
        }

        if (effects.RejectsEngine && SqlAnswerCodec.Decode(applied.Result.ToArray()).FirstFailure is { } refusal)
        {
            _services.EngineConfig.RecordRefusal(refusal.Message);
        }

        return HasReplacement || effects.ChangesSettings;
    }

    public async ValueTask CommitAsync(StateCommit commit) =>
        await _services.Writer.RunAsync(() => TryCommitShallow(commit), () => Commit(commit));

    public void Install(StateCommit commit)
    {
        bool isVacuum = _writer.Cause == ReplacementCause.Vacuum;
        bool isRestore = _writer.Cause == ReplacementCause.None;
        bool changesMode = !_services.Files.ReplicatesEffects;
        bool wasTight = _services.Space?.IsTight(() => DatabaseBytes) == true;
        _writer.PrepareCommit(commit);
        if (changesMode)
        {
            // Queries still use the previous replica, and continue during these fsyncs.
            _writer.Commit(commit);
            _store.Flush();
            _services.Files.InstallEffectsMarker();
        }

        _services.ReplaceReaders(() =>
        {
            if (!changesMode)
            {
                _writer.Commit(commit);
            }

            using (PagePin pin = _store.Pin(PinKind.Protected))
            {
                _structure.Forget(StoredFile.Of(pin).Generation);
            }

            return OpenConnections(_settings.Load());
        });

        _subscribers.RollBack();
        _subscribers.WakeAll();

        // The log can redo a replacement, so neither reads nor later entries wait for the fsync.
        if (isRestore)
        {
            _store.Flush();
        }

        _store.BeginFlush();
        CountFreePages();
        if (isVacuum && wasTight)
        {
            _services.RecordSpaceFreed();
        }
    }

    public bool TryLeaveOpen() => !LoadsSettings && !_subscribers.IsAwaited;

    public void Checkpoint() => _store.Flush();

    /// <inheritdoc cref="PageStore.Reclaim"/>
    internal void Reclaim(bool cancelsPins) => _store.Reclaim(cancelsPins);

    public void RollBack()
    {
        _writer.RollBack();
        _subscribers.RollBack();
    }

    public IStateImage Capture() =>
        new EffectsImage(PinForCheck(), _structure, _store, DeleteStatementFile, _services.NamedBudgets);

    public SqliteImage CaptureForBackup()
    {
        (Reader reader, ConnectionFactory factory) = OnCurrentGeneration(static open =>
            (open.OpenReader(PinKind.Protected), open.Factory)
        );
        try
        {
            reader.Begin();
            return new SqliteImage(reader, factory, _services.Files, _structure.Suspect);
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>Opens a reader on the newest version, whose pin the store may cancel. Thread-safe.</summary>
    internal Reader OpenCancelableReader() => OnCurrentGeneration(static open => open.OpenReader(PinKind.Cancelable));

    public IStateDigest BeginDigest()
    {
        using PagePin pin = _store.Pin(PinKind.Protected);
        FileVersion file = StoredFile.Of(pin);
        return new ChecksumDigest(file.PageCount, file.Checksum);
    }

    public IImageReceiver BeginRestore() => new EffectsImageReceiver(_writer);

    public void Suspect(SqliteException failure) => _structure.Suspect(failure);

    public void CheckIntegrity()
    {
        try
        {
            // The first pass may have started in the middle of the file.
            for (int passes = 0; passes < 2; )
            {
                passes += _store.Scrub(long.MaxValue) ? 1 : 0;
            }

            _structure.CheckAll();
        }
        catch (PageStoreException)
        {
            // The store has reported its failure.
        }
    }

    public string[]? TakeRepair() => _structure.TakeRepair();

    /// <summary>Pins the newest version for the executor. Thread-safe.</summary>
    internal ExecutorPin PinForExecutor()
    {
        PagePin pin = _store.Pin(PinKind.Protected);
        return new ExecutorPin(StoredFile.Of(pin), pin, ExecutionTag.Read(pin.Version.Tag.Span));
    }

    /// <inheritdoc cref="StructureCheck.Report"/>
    internal void ReportDamage(string damage) => _structure.Report(damage);

    public void Retire()
    {
        Close();
        _services.Files.DeleteStore();
    }

    public void Dispose()
    {
        _open?.Readers.AbortAll();
        _open?.Readers.Retire(next: null);
        Close();
    }

    private bool TryCommitShallow(StateCommit commit)
    {
        if (LoadsSettings)
        {
            return false;
        }

        Publish(commit);
        return true;
    }

    private void Commit(StateCommit commit)
    {
        if (HasReplacement)
        {
            Install(commit);
        }
        else if (!TryCommitShallow(commit))
        {
            Publish(commit);

            // After a power loss, a node without a quorum must not accept credentials that had already been revoked.
            _store.Flush();
            ReloadSettings();
            _subscribers.WakeAll();
        }
    }

    private void Publish(StateCommit commit)
    {
        bool changesSchema = _writer.Traits.HasFlag(EffectsTraits.ChangesSchema);
        _writer.Commit(commit);
        Generation.Transactions.SchemaNumber += changesSchema ? 1 : 0;
        _subscribers.Commit();
        CountFreePages();
    }

    private void ReloadSettings()
    {
        Engine engine = _settings.Load();
        if (engine.Fingerprint.Value == Generation.Engine.Fingerprint.Value && _settings.Extensions == Extensions)
        {
            Use(Generation.Engine);
        }
        else
        {
            _services.ReplaceReaders(() => OpenConnections(engine));
        }
    }

    private ReaderPool OpenConnections(Engine engine)
    {
        OpenGeneration? before = _open;
        if (_settings.Extensions.Problem is { } problem && problem != Extensions.Problem)
        {
            _services.Alarm?.Invoke(problem);
        }

        var open = new OpenGeneration(_services, _store, engine, _settings.Extensions);
        open.Transactions.LastTime = before?.Transactions.LastTime ?? default;
        _open = open;
        Use(engine);
        before?.Close();
        return open.Readers;
    }

    private void Use(Engine engine)
    {
        ClusterEngineConfig config = _services.EngineConfig;
        config.Current = engine;
        _services.Changes.Maintenance.SetOn(Settings?.Changes is not null);
        _services.Upkeep.Statistics.SetInterval(
            _services.ClusterSettings?[ClusterSetting.OptimizeInterval] ?? TimeSpan.Zero
        );
        _canExecute = config.InForce is not { } agreed || agreed.Value == engine.Fingerprint.Value;

        // Until the cluster has agreed on rule set 5, this node may be rolled back to release 0.3.0.
        if (config.InForce is not null && _canExecute && engine.Rules.Number >= RuleSets.Fifth.Number)
        {
            _store.UpgradeFormat();
        }
    }

    private ReaderPin PinForCheck() =>
        OnCurrentGeneration(open => new ReaderPin(_store, open.Factory, PinKind.Protected));

    // Backups and checks start on any thread, possibly just as the generation is being closed.
    private T OnCurrentGeneration<T>(Func<OpenGeneration, T> connect)
    {
        while (true)
        {
            OpenGeneration open = Generation;
            try
            {
                return connect(open);
            }
            catch (SqliteException) when (open != _open)
            {
                // Try again on the new generation.
            }
        }
    }

    // The free pages decide whether a VACUUM has enough disk space, and whether new rows fit.
    private void CountFreePages()
    {
        if (_services.Options.IsNamed || _services.Space?.IsTight(() => DatabaseBytes) == true)
        {
            using PagePin pin = _store.Pin(PinKind.Protected);
            FileVersion file = StoredFile.Of(pin);
            long used = _services.Named.UsedBytes = FreePages.UsedBytes(file);
            _services.Space?.ReusableBytes = ((long)file.PageCount * PageBytes) - used;
        }
    }

    private void DeleteStatementFile()
    {
        try
        {
            _services.Files.DeleteReplaced();
        }
        catch (DiskException)
        {
            // The snapshot is valid regardless, and the next one tries again.
        }
    }

    private void Close()
    {
        OpenGeneration? open = _open;
        _open = null;
        open?.Close();
        Spool.Dispose();
        _settings.Dispose();
        _writer.Dispose();
        _store.Dispose();
    }
}
