using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary><content>The state's files, and the engine that opens each of them.</content></summary>
public sealed partial class SqliteStateMachine
{
    // The file, engine and factory are replaced as one value. Backups start on any thread, and a file that one SQLite
    // library has open must never be opened by another (docs/internals/sqlite.md, E4).
    private volatile StateFile? _state;

    // The engine that wrote the state being restored.
    private Engine? _restoredBy;

    private NodeId _self;

    private TemporaryBudget? _temporary;

    // Waits for disk space; null if writes do not wait.
    private Func<bool>? _onDiskFull;

    /// <summary>
    /// Returns a message for the operator about this node's SQLite engine, phrased to follow the node's name; null if
    /// there is nothing to report. Thread-safe.
    /// </summary>
    /// <param name="members">The group's members.</param>
    public string? ExplainLibrary(Membership members)
    {
        ArgumentNullException.ThrowIfNull(members);
        return _agreement.Explain(members) is { } explanation
            ? HasSpaceForUpgrade
                ? explanation
                : $"{explanation}. To switch, this node needs enough free disk space for a copy of the database"
            : _agreement.Engines.LibraryCopyError is { } reason
                ? "could not save a copy of its SQLite library, which is required to keep running during a "
                    + $"rolling upgrade to a release with a different SQLite version: {reason}"
                : null;
    }

    /// <summary>
    /// Whether a command switches away from an engine that this node's own SQLite library can't provide. Thread-safe.
    /// </summary>
    internal bool LeavesOtherLibrary(ReadOnlyMemory<byte> command)
    {
        if (command.Span is not [SqlFormat.Version, (byte)SqlCommandKind.Renew, ..])
        {
            return false;
        }

        try
        {
            SqlCommandCodec.ReadRenewal(command[2..], out string previous);
            return !_agreement.Engines.HasOwnLibrary(previous);
        }
        catch (SqlFormatException)
        {
            // A malformed command has no effect.
            return false;
        }
    }

    /// <summary>Whether the cluster uses the engine that this node was started with.</summary>
    internal bool IsOwnInForce => _agreement.IsOwnInForce;

    /// <summary>Returns the members that were not started with this node's engine.</summary>
    internal IReadOnlyList<NodeId> Awaited(Membership members) => [.. _agreement.Awaited(members)];

    /// <summary>The agreed engine; null if none has been agreed.</summary>
    internal Fingerprint? InForce => _agreement.InForce;

    /// <summary>
    /// Returns the next command that this node must propose for the configured engine or time zone; null if there is
    /// none.
    /// </summary>
    /// <param name="members">The group's members.</param>
    /// <param name="isLeader">Whether this node is the leader. One proposal of the switch is enough.</param>
    internal byte[]? NextProposal(Membership members, bool isLeader) =>
        _agreement.NextProposal(_self, members, isLeader) is { } proposal && (IsOwnInForce || HasSpaceForUpgrade)
            ? proposal
        : members.Find(_self) is not null ? TimeZoneProposal
        : null;

    /// <summary>
    /// Gets the time zone that SQL uses for local time; null until all members run a release that supports time zones.
    /// Thread-safe.
    /// </summary>
    public SqlTimeZone? TimeZone =>
        _agreement.Current.Rules.AgreesOnTimeZone ? Volatile.Read(ref _open)?.Session.Connection.TimeZone : null;

    /// <summary>
    /// Gets the cluster's time zone if this node was started with a different one; otherwise null. Thread-safe.
    /// </summary>
    public SqlTimeZone? OtherTimeZone =>
        TimeZone is not null
        && Volatile.Read(ref _open)?.Session.AgreedTimeZone is { } agreed
        && _options.TimeZone is { } configured
        && configured.Name != agreed.Name
            ? agreed
            : null;

    /// <summary>
    /// Whether <c>DROP TABLE</c> runs the foreign key actions of the rows that reference the table, as of this node's
    /// applied log. Null until all members run a release that has the setting; until then, <c>DROP TABLE</c> always
    /// cascades. Thread-safe.
    /// </summary>
    internal bool? DropTableCascade =>
        _agreement.Current.Rules.DropsWithoutCascade ? Volatile.Read(ref _open)?.Session.DropTableCascade : null;

    /// <summary>Whether this node was started with a time zone.</summary>
    internal bool HasConfiguredTimeZone => _options.TimeZone is not null;

    /// <summary>
    /// The command that proposes this node's configured time zone; null if none is configured, or the cluster already
    /// has one or cannot have one yet.
    /// </summary>
    internal byte[]? TimeZoneProposal =>
        _options.TimeZone is { } configured
        && HasAgreed
        && TimeZone is not null
        && Volatile.Read(ref _open) is { Session.AgreedTimeZone: null }
            ? SqlCommandCodec.Encode(configured, isFirst: true)
            : null;

    // A node that ran out of disk space during the engine switch would halt, and all nodes switch at the same time.
    private bool HasSpaceForUpgrade =>
        _agreement.NeedsNoCopy || _space is not { } space || space.HasSpaceFor(DatabaseBytes);

    private long DatabaseBytes =>
        _state is { } state && new FileInfo(state.Path) is { Exists: true, Length: var bytes } ? bytes : 0;

    private StateFile State => _state ?? throw NotOpen;

    private List<StateRow> Open(MachineContext context)
    {
        string directory = Path.GetFullPath(Path.Combine(_options.Directory, context.Group.ToString()));
        _onDiskFull = _options.OnDiskFull;
        if (_options is { Disk: null, Inline: false } or { FreeBytes: not null })
        {
            var space = _options.FreeBytes is { } free
                ? new DiskSpace(free, () => DatabaseBytes)
                : new DiskSpace(DiskSpace.FreeOn(directory), () => DatabaseBytes, DiskSpace.SizeOf(directory));
            Volatile.Write(ref _space, space);
            _onDiskFull = space.Await;
        }

        _temporary = new TemporaryBudget(_options.TemporaryBytesMax, _space);
        var files = new Generations(_options.Disk ?? new FileDisk(directory), directory) { OnDiskFull = _onDiskFull };
        if (_options.TracksRebuild)
        {
            files.TrackRebuild();
        }

        _files = files;
        _self = context.Node;
        _agreement.Engines.KeepOwn();
        Remote.Self = _self;
        bool isNew = !_files.HasState;
        _files.BeginFirst();
        Use(_agreement.Engines.Own);
        try
        {
            _open = OpenExisting();
            _readers = _open.Readers;
        }
        catch (SqliteException exception) when (CorruptionCheck.IsCorruption(exception))
        {
            _corruption.Check();
            ThrowIfCorrupt();
            throw;
        }

        _files.FlushNames();
        if (isNew)
        {
            return [];
        }

        // A killed process may have left commits in the OS cache, where they can still be lost.
        if (!Planted.OpenedTakenForDurable)
        {
            GuardFlushes(FlushWal);
        }

        // Discard the file if these rows are corrupt. Otherwise every start would fail here.
        List<StateRow> rows = [];
        GuardFlushes(() =>
        {
            CheckDiskSpace();
            SqliteConnection connection = Database.Session.Connection;
            Durable = ReadApplied(connection);
            rows = ReadRows(connection);
        });
        return rows;
    }

    // A database written by another engine is reopened with that engine, if available on this node.
    private OpenDatabase OpenExisting()
    {
        Engines engines = _agreement.Engines;

        // Read this first, because opening the state may change this node's own engine settings.
        Fingerprint own = engines.Own.Fingerprint;
        OpenDatabase? open = null;
        string? inForce;
        try
        {
            open = OpenCurrent();
            inForce = _agreement.InForce?.Value;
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
        Enter(new StateFile(Files.Current, engine, OpenFiles(engine)));
        before?.Dispose();
    }

    private void Enter(StateFile state)
    {
        // Do this first, because a backup can start reading the new file as soon as _state is set.
        _wal.Forget();
        _state = state;
        _corruption.Forget();
        _agreement.Current = state.Engine;
    }

    private ConnectionFactory OpenFiles(Engine engine)
    {
        string directory = Path.GetDirectoryName(Files.Current)!;
        var factory = new ConnectionFactory(
            engine,
            directory,
            _options.Disk is { } disk ? new DiskVfs(engine.Library, disk, _time) : null
        );
        factory.Writer.OnDiskFull = _onDiskFull;
        factory.Writer.IsDiskFull = _space is { } space ? () => space.IsUsedUp : null;
        factory.Temporary = _temporary;
        factory.Times = _options.Inline ? null : _queries.Times;
        return factory;
    }

    private SqliteImage TakeImage()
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

    private OpenDatabase OpenCurrent()
    {
        StateFile state = State;
        var session = new WriterSession(state.Factory.OpenWriter(state.Path), state.Factory)
        {
            // A simulation must perform the same writes every time, regardless of what else runs in its process.
            Pages = _options.Inline ? null : new ChangedPages(),
        };
        session.ThrowIfFileFailed();
        session.Hooks.Observer = _options.Observer;
        return new OpenDatabase(
            session,
            _agreement,
            _accounts,
            new UploadAssembler(session, Files, () => OpenFiles(state.Engine)),
            new EngineUpgrade(session, state.Engine, Files, OpenFiles),
            new ReaderPool(() => OpenReader(state), _options.ReadersMax, _time, watches: !_options.Inline),
            new ForkStore(state.Factory, state.Path, space: _space),
            _costly,
            _corruption
        );
    }

    private Reader OpenReader(StateFile state) =>
        new(
            state.Factory.OpenReader(state.Path),
            state.Factory.OpenFunctions(entryClock: false),
            state.Factory.Rules,
            _time,
            _options.Inline
        )
        {
            Times = state.Factory.Times,
        };

    // Prepares an uploaded database in the background, except in a simulation, where nothing runs concurrently with the
    // writer.
    private void PrepareLoad()
    {
        if (!_options.Inline)
        {
            Database.Loads.PrepareCompletedUpload(() =>
            {
                Reader reader = OpenReader(State);
                reader.Begin();
                return _wal.Register(reader);
            });
        }
    }

    /// <summary>
    /// Checks a database before a load, in the same way as the nodes would, and performs any conversion that they would
    /// need.
    /// </summary>
    /// <returns>
    /// The converted data to write to the log, which the caller must dispose, or the reason for rejecting the database.
    /// Both are null if the source can be sent unchanged.
    /// </returns>
    /// <exception cref="RejectedException">There is not enough disk space.</exception>
    /// <exception cref="QueryFailedException">The conversion failed for another reason.</exception>
    internal async ValueTask<(Stream? Converted, string? Refusal)> ConvertAsync(
        Stream source,
        CancellationToken cancellation
    )
    {
        try
        {
            using var worker = new SqliteWorker("SQLite load", _options.Inline);
            return await ConvertedDatabase.MakeAsync(source, Factory, Files, worker, cancellation);
        }
        catch (Exception exception)
            when (exception is DiskException { Error: DiskError.NoSpace }
                || (exception is SqliteException { Code: var code } && ResultCode.Primary(code) == ResultCode.Full)
            )
        {
            throw new RejectedException(
                RejectReason.DiskFull,
                "This node does not have enough disk space to check the database, which requires up to twice the "
                    + "database's size. Nothing was loaded. Free up disk space, or send the database to another node."
            );
        }
        catch (Exception exception) when (exception is DiskException or SqliteException)
        {
            throw new QueryFailedException(exception);
        }
    }

    private void CheckIncoming()
    {
        _restoredBy = Peek(Factory, Files.Incoming) is { } fingerprint ? _agreement.Engines.Find(fingerprint) : null;
        ConnectionFactory factory = FilesOf(_restoredBy);
        try
        {
            using SqliteConnection connection = factory.OpenWriter(Files.Incoming);
            string? verdict = IntegrityCheck.Verdict(connection);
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
    }

    private ConnectionFactory FilesOf(Engine? engine) =>
        engine is null || engine.Fingerprint == State.Engine.Fingerprint ? Factory : OpenFiles(engine);

    private void DisposeIfUnused(ConnectionFactory factory)
    {
        if (factory != Factory)
        {
            factory.Dispose();
        }
    }

    private void Install(StateCommit commit)
    {
        OpenDatabase before = Database;
        Engine engine = (_restored ? _restoredBy : before.Batch.Successor) ?? State.Engine;
        _restored = false;
        ConnectionFactory old = Factory;
        Replace(before, () =>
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

    // Reopens the same file with the new rules or settings. Running queries finish under the old ones.
    private void SwitchEngine(Engine engine)
    {
        // Fsync first: once this connection is closed, a failure to persist its writes might not be reported to the
        // next connection.
        FlushWal();
        Replace(Database, () =>
        {
            Factory.SwitchEngine(engine);
            _state = State with { Engine = engine };
            _agreement.Current = engine;
        });
    }

    // Queries can start on any thread. They wait until the new generation is open.
    private void Replace(OpenDatabase before, Action change)
    {
        before.Readers.Close();
        ReaderPool? next = null;
        try
        {
            before.CloseWriter();
            _open = null;
            change();
            _open = OpenCurrent();
            _readers = next = _open.Readers;
        }
        finally
        {
            before.Readers.Retire(next);
        }
    }

    private void Activate(StateCommit commit, Engine engine, ConnectionFactory factory)
    {
        using (var session = new WriterSession(factory.OpenWriter(Files.Incoming), factory))
        {
            session.Begin();
            Write(session, commit);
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

    /// <param name="Path">The file's path.</param>
    /// <param name="Engine">The engine that opens it.</param>
    /// <param name="Factory">The connection factory.</param>
    private sealed record StateFile(string Path, Engine Engine, ConnectionFactory Factory);
}
