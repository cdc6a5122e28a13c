using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// The replica under statement replication: every node executes each command on its own SQLite file in WAL mode. It
/// replays old logs, and serves a database until the conversion (docs/internals/statement-replication.md).
/// </summary>
internal sealed class StatementReplica : IStoredReplica
{
    private const int PageBytes = FixedSettings.PageSize;

    private readonly ReplicaServices _services;
    private readonly WalCheckpointer _wal;
    private readonly CorruptionCheck _corruption;
    private readonly DurabilityGuard _guard;
    private volatile OpenDatabase? _open;

    // The file, engine and factory are replaced as one value. Backups start on any thread, and a file that one SQLite
    // library has open must never be opened by another (docs/internals/sqlite.md, E4).
    private volatile StateFile? _state;

    // The engine that wrote the state being restored.
    private Engine? _restoredBy;

    private bool _restored;

    internal StatementReplica(ReplicaServices services)
    {
        _services = services;
        _wal = new WalCheckpointer(services.Options.WalBytesMax, CheckpointWal, services.Time);
        _corruption = new CorruptionCheck(OpenConnection, services.Time);
        _guard = new DurabilityGuard(services.Files, _corruption, () => Factory.Writer);
    }

    public ReplicationMode Mode => ReplicationMode.Statements;

    public LogIndex Durable { get; private set; }

    public bool IsDiscarded => _guard.IsDiscarded;

    public bool HasReplacement => _restored;

    public long DatabaseBytes =>
        _state is { } state && new FileInfo(state.Path) is { Exists: true, Length: var bytes } ? bytes : 0;

    public long JournalBytes => (_open?.Session.Hooks.WalPages ?? 0L) * PageBytes;

    public ConnectionFactory? FactoryIfOpen => _state?.Factory;

    public DatabaseSettings? Settings =>
        _open?.Session is { } session ? new DatabaseSettings(session.AgreedTimeZone, session.DropTableCascade) : null;

    public TransactionSource? Transactions => null;

    private ConnectionFactory Factory => State.Factory;

    private OpenDatabase Database => _open ?? throw ReplicaServices.NotOpen;

    private StateFile State => _state ?? throw ReplicaServices.NotOpen;

    private Generations Files => _services.Files;

    public IReadOnlyList<StateRow> Open()
    {
        Use(_services.EngineConfig.Engines.Own);
        try
        {
            _services.ReplaceReaders(() => (_open = OpenExisting()).Readers);
        }
        catch (SqliteException exception) when (CorruptionCheck.IsCorruption(exception))
        {
            _corruption.Check();
            _guard.ThrowIfCorrupt();
            throw;
        }

        Files.FlushNames();
        Files.TrackCurrent();

        // A killed process may have left commits in the OS cache, where they can still be lost.
        if (!Planted.OpenedTakenForDurable)
        {
            _guard.Run(_guard.FlushWal);
        }

        // Discard the file if these rows are corrupt. Otherwise every start would fail here.
        List<StateRow> rows = [];
        _guard.Run(() =>
        {
            CheckDiskSpace();
            SqliteConnection connection = Database.Session.Connection;
            Durable = NodeRowTable.ReadApplied(connection);
            rows = NodeRowTable.Read(connection);
        });
        return rows;
    }

    /// <inheritdoc cref="IStateMachine.ApplyAsync"/>
    internal async ValueTask ApplyAsync(CommandBatch batch)
    {
        int applied = 0;
        try
        {
            await _services.Writer.RunAsync(ApplyShallow, ApplyRest);
        }
        catch (SqliteException exception) when (applied < batch.Count)
        {
            // Add the position so that the node can report the entry, and can skip an entry that no node is able to
            // apply.
            string where = exception.Statement is { } statement ? $", in the statement {statement}" : "";
            throw new SqliteException(
                exception.Code,
                $"{exception.Message} (at entry {batch.At(applied).Index}{where})",
                exception
            )
            {
                Data = { ["Graft.Position"] = applied },
            };
        }

        bool ApplyShallow()
        {
            using var charged = new CommittedMemory(_services.Memory);
            _guard.Run(() =>
            {
                BatchTransaction transaction = Database.Batch;
                while (
                    applied < batch.Count
                    && transaction.TryApplyShallow(batch[applied], AppliedAtOf(batch, applied), out byte[]? answer)
                )
                {
                    _services.Queries.RecentResults.Record(batch.At(applied).Index, answer);
                    batch.Answer(applied++, answer);
                }
            });
            return applied == batch.Count;
        }

        void ApplyRest() =>
            _guard.Run(() =>
            {
                using var charged = new CommittedMemory(_services.Memory);
                BatchTransaction transaction = Database.Batch;
                for (; applied < batch.Count; applied++)
                {
                    byte[] answer = transaction.Apply(batch[applied], AppliedAtOf(batch, applied));
                    _services.Queries.RecentResults.Record(batch.At(applied).Index, answer);
                    batch.Answer(applied, answer);
                }
            });
    }

    public async ValueTask CommitAsync(StateCommit commit)
    {
        await _services.Writer.RunAsync(() =>
        {
            if (_restored || Database.Batch.Replacement.HasIncoming)
            {
                Install(commit);
            }
            else
            {
                _guard.Run(() =>
                {
                    if (Planted.AppliedCommittedApart)
                    {
                        Database.Batch.Commit(static _ => { });
                        _guard.FlushWal();
                    }

                    AccountList accounts = _services.Accounts.Current;
                    Database.Batch.Commit(session => NodeRowTable.Write(session, commit));
                    if (!ReferenceEquals(accounts, _services.Accounts.Current))
                    {
                        // After a power loss, a node without a quorum must not accept credentials that had already been
                        // revoked.
                        _guard.FlushWal();
                    }

                    Durable = Planted.CommitTakenForDurable ? commit.Applied.Index : Durable;
                    _wal.AfterCommit(JournalBytes, Database.Readers);
                    CheckDiskSpace();
                    if (Database.Batch.Replacement.Successor is { } engine)
                    {
                        SwitchEngine(engine);
                    }
                });
            }
        });
    }

    public bool TryLeaveOpen() => !_restored && !IsDiscarded && Database.Batch.TryKeep();

    public void Checkpoint() =>
        _guard.Run(() =>
        {
            LogIndex applied = NodeRowTable.ReadApplied(Database.Session.Connection);
            _guard.FlushWal();
            Durable = applied;
            CheckpointWal();
        });

    public void RollBack()
    {
        _open?.Batch.Abandon();
        _restored = false;
    }

    public IStateImage Capture() => CaptureForBackup();

    public SqliteImage CaptureForBackup()
    {
        while (true)
        {
            StateFile state = State;
            Reader? reader = null;
            try
            {
                reader = OpenReader(state);
                reader.Begin();
            }
            catch (SqliteException) when (state != _state)
            {
                reader?.Dispose();
                continue;
            }

            // A backup may start while a new state is being installed, which deletes the old state's files one by one.
            // A reader opened in between would be missing the WAL.
            if (state == _state)
            {
                return new SqliteImage(_wal.Register(reader), state.Factory, Files, _corruption.Suspect);
            }

            reader.End();
            reader.Dispose();
        }
    }

    public IStateDigest BeginDigest()
    {
        Reader reader = OpenReader(State);
        reader.Begin();
        return new LogicalDigest(
            _wal.Register(reader, givesWay: true),
            _services.Time,
            _services.Options.DigestBytesPerSecond,
            _corruption.Suspect
        );
    }

    public IImageReceiver BeginRestore()
    {
        ClearIncoming();
        return new StatementImageReceiver(Files, CheckIncoming);
    }

    public void Install(StateCommit commit)
    {
        Engine engine = (_restored ? _restoredBy : Database.Batch.Replacement.Successor) ?? State.Engine;
        _restored = false;
        ConnectionFactory old = Factory;
        Replace(() =>
        {
            ConnectionFactory factory = FilesOf(engine);
            try
            {
                Activate(commit, engine, factory);
            }
            finally
            {
                DisposeIfUnused(factory);
            }
        });
        Durable = commit.Applied.Index;
        DisposeIfUnused(old);
    }

    public void Suspect(SqliteException failure) => _corruption.Suspect(failure);

    public void CheckIntegrity() => _corruption.Check();

    public string[]? TakeRepair() => _corruption.TakeRepair();

    public void Retire()
    {
        _open?.CloseWriter();
        _open = null;
        _state?.Factory.Dispose();
    }

    public void Dispose()
    {
        _open?.Readers.AbortAll();
        _open?.Dispose();
        Retire();
    }

    /// <summary>Makes an empty database the replacement. <see cref="Install"/> creates its file.</summary>
    internal void PrepareEmpty()
    {
        ClearIncoming();
        _restored = true;
    }

    /// <summary>Opens a read-only connection to the current file. Thread-safe.</summary>
    internal SqliteConnection OpenConnection()
    {
        StateFile state = State;
        return state.Factory.OpenReader(state.Path);
    }

    /// <summary>Completes a commit with the unchanged rows, for a replica that has none of them.</summary>
    internal StateCommit WithStoredRows(StateCommit commit) =>
        commit.ReplacesRows ? commit : NodeRows.Merge(NodeRowTable.Read(Database.Session.Connection), commit);

    private AppliedAt AppliedAtOf(CommandBatch batch, int position)
    {
        AppliedAt at = batch.At(position);
        return Database.Session.Rules.FollowsClock ? new AppliedAt(at.Index, at.Clock, at.Seed) : at;
    }

    // A database written by another engine is reopened with that engine, if available on this node.
    private OpenDatabase OpenExisting()
    {
        Engines engines = _services.EngineConfig.Engines;

        // Read this first, because opening the state may change this node's own engine settings.
        Fingerprint own = engines.Own.Fingerprint;
        OpenDatabase? open = null;
        string? inForce;
        try
        {
            open = OpenCurrent();
            inForce = _services.EngineConfig.InForce?.Value;
        }
        catch (SqliteException exception) when (CorruptionCheck.IsNotUnderstood(exception))
        {
            inForce = Peek(Factory, Files.Current);
            if (inForce is null || inForce == own.Value || engines.Find(inForce) is null)
            {
                throw;
            }
        }

        if (inForce is null || inForce == own.Value || engines.Find(inForce) is not { } engine)
        {
            return open!;
        }

        open?.Dispose();
        Use(engine);
        return OpenCurrent();
    }

    private static string? Peek(ConnectionFactory factory, string path)
    {
        using SqliteConnection connection = factory.OpenToInspect(path);
        return ClusterEngineConfig.Peek(connection);
    }

    private void Use(Engine engine)
    {
        ConnectionFactory? before = _state?.Factory;
        Enter(new StateFile(Files.Current, engine, _services.OpenFiles(engine)));
        before?.Dispose();
    }

    private void Enter(StateFile state)
    {
        // Do this first, because a backup can start reading the new file as soon as _state is set.
        _wal.Forget();
        _state = state;
        _corruption.Forget();
        _services.EngineConfig.Current = state.Engine;
    }

    private OpenDatabase OpenCurrent()
    {
        StateFile state = State;
        var session = new WriterSession(state.Factory.OpenWriter(state.Path), state.Factory)
        {
            // A simulation must perform the same writes every time, regardless of what else runs in its process.
            Pages = _services.Options.Inline ? null : new ChangedPages(),
        };
        session.ThrowIfFileFailed();
        session.Hooks.Observer = _services.Options.Observer;
        return new OpenDatabase(
            session,
            _services.EngineConfig,
            _services.Accounts,
            new UploadAssembler(session, Files, () => _services.OpenFiles(state.Engine)),
            new EngineUpgrade(session, state.Engine, Files, _services.OpenFiles),
            _services.NewReaderPool(() => OpenReader(state)),
            _services.ExpensiveStatements,
            _corruption
        );
    }

    private Reader OpenReader(StateFile state) =>
        new(
            state.Factory.OpenReader(state.Path),
            state.Factory.OpenFunctions(entryClock: false),
            state.Factory.Rules,
            _services.Time,
            _services.Options.Inline
        )
        {
            Times = state.Factory.Times,
            AppliedSql = NodeRowTable.AppliedSql,
        };

    private void ClearIncoming()
    {
        // A replica that succeeds another one has no file yet, but needs an engine to open the incoming state.
        Engine engine = _services.EngineConfig.Current;
        _state ??= new StateFile(Files.Current, engine, _services.OpenFiles(engine));
        Files.ClearIncoming();
    }

    private void CheckIncoming()
    {
        _restoredBy = Peek(Factory, Files.Incoming) is { } fingerprint
            ? _services.EngineConfig.Engines.Find(fingerprint)
            : null;
        ConnectionFactory factory = FilesOf(_restoredBy);
        try
        {
            using SqliteConnection connection = factory.OpenWriter(Files.Incoming);
            string? verdict = StoredDataCheck.Verdict(connection);
            string? size = connection.Scalar("PRAGMA page_size");
            string? tables = connection.Scalar(
                "SELECT count(*) FROM sqlite_master WHERE name IN ('_graft_row', '_graft_setting', '_graft_load')"
            );
            if (
                verdict is not null
                || size != PageBytes.ToString(CultureInfo.InvariantCulture)
                || tables != OwnNames.TableCount.ToString(CultureInfo.InvariantCulture)
            )
            {
                throw new SqliteException(
                    ResultCode.Corrupt,
                    $"The snapshot to restore is not a valid Graft database: quick_check returned "
                        + $"'{verdict ?? "ok"}', the page size is {size} bytes, and {tables} of Graft's "
                        + $"{OwnNames.TableCount} internal tables are present."
                );
            }
        }
        finally
        {
            DisposeIfUnused(factory);
        }

        _restored = true;
    }

    private ConnectionFactory FilesOf(Engine? engine) =>
        engine is null || engine.Fingerprint == State.Engine.Fingerprint ? Factory : _services.OpenFiles(engine);

    private void DisposeIfUnused(ConnectionFactory factory)
    {
        if (factory != Factory)
        {
            factory.Dispose();
        }
    }

    // Reopens the same file with the new rules or settings. Running queries finish under the old ones.
    private void SwitchEngine(Engine engine)
    {
        // Fsync first: once this connection is closed, a failure to persist its writes might not be reported to the
        // next connection.
        _guard.FlushWal();
        Replace(() =>
        {
            Factory.SwitchEngine(engine);
            _state = State with { Engine = engine };
            _services.EngineConfig.Current = engine;
        });
    }

    private void Replace(Action change) =>
        _services.ReplaceReaders(() =>
        {
            _open?.CloseWriter();
            _open = null;
            change();
            return (_open = OpenCurrent()).Readers;
        });

    private void Activate(StateCommit commit, Engine engine, ConnectionFactory factory)
    {
        using (var session = new WriterSession(factory.OpenWriter(Files.Incoming), factory))
        {
            session.Begin();
            NodeRowTable.Write(session, commit);
            session.Commit();
            session.Connection.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
        }

        if (factory.Writer.FlushFailed)
        {
            throw new SqliteException(
                ResultCode.InputOutputFlush,
                $"Could not fsync '{Files.Incoming}'. The previous state is unchanged."
            );
        }

        string? old = Files.Install();
        Enter(new StateFile(Files.Current, engine, factory));
        if (old is not null && commit.ReplacesWrongState)
        {
            Files.SetAside(old);
        }
        else if (old is not null)
        {
            Files.Delete(old);
        }
    }

    // After a VACUUM, the file and the WAL shrink only at the next checkpoint. If space is tight, checkpoint
    // immediately.
    private void CheckDiskSpace()
    {
        if (_services.Space is { } space && space.IsTight(() => DatabaseBytes))
        {
            if (Database.Batch.Replacement.TakeVacuumed())
            {
                Database.Session.Connection.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
                _services.RecordSpaceFreed();
            }

            using SqliteStatement free = Database.Session.Connection.Prepare("PRAGMA freelist_count");
            space.ReusableBytes = free.StepOrThrow() ? free.Integer(0) * PageBytes : 0;
        }
    }

    // Returns whether the whole WAL was checkpointed. An active reader can make the checkpoint partial, which is not a
    // failure but does not guarantee durability.
    private bool CheckpointWal()
    {
        using SqliteStatement checkpoint = Database.Session.Connection.Prepare("PRAGMA wal_checkpoint(PASSIVE)");
        return checkpoint.StepOrThrow() && checkpoint.Integer(1) == checkpoint.Integer(2);
    }

    /// <param name="Path">The file's path.</param>
    /// <param name="Engine">The engine that opens it.</param>
    /// <param name="Factory">The connection factory.</param>
    private sealed record StateFile(string Path, Engine Engine, ConnectionFactory Factory);
}
