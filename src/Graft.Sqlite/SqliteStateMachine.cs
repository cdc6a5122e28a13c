using System.Buffers;
using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// The state machine for one replicated SQLite database. Commands are SQL (<see cref="SqlRequest"/>), and every node
/// ends up with the same rows.
/// </summary>
/// <remarks>
/// SQL has its usual SQLite semantics, except that the current time and random numbers come from the log entry.
/// Anything that could differ between nodes is rejected (docs/internals/sqlite.md). An instance serves one group, so a
/// node with several groups needs one for each.
/// </remarks>
public sealed partial class SqliteStateMachine : IDiskStateMachine, IMachineStop, IDigest, IAsyncDisposable
{
    // The applied index is stored with the node's own rows, one of which changes in every commit anyway. A separate
    // table would add a page write to each commit.
    private static readonly byte[] AppliedKey = [0];

    private const int CopyBytes = 1024 * 1024;
    private const int PageBytes = FixedSettings.PageSize;

    private readonly SqliteOptions _options;
    private readonly TimeProvider _time;
    private readonly SqliteWorker _worker;
    private readonly ClusterEngineConfig _agreement;
    private readonly AccountStore _accounts = new();
    private readonly ExpensiveStatementCache _costly = new();
    private readonly WalCheckpointer _wal;
    private readonly CorruptionCheck _corruption;
    private readonly QueryService _queries;
    private Generations? _files;
#pragma warning disable CA2213 // Disposed by DisposeAsync, on the writer thread.
    private OpenDatabase? _open;
#pragma warning restore CA2213

    // The readers of the open database, or of the previous database during a replacement.
    private volatile ReaderPool? _readers;
    private DiskSpace? _space;
    private long _copies;
    private bool _hasFreedSpace;
    private bool _restored;
    private bool _isDiscarded;
    private bool _disposed;

    /// <summary>Creates the state machine and loads the SQLite library. No database is opened yet.</summary>
    /// <param name="options">The storage options.</param>
    /// <exception cref="SqliteLibraryException">The library is missing or unusable.</exception>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public SqliteStateMachine(SqliteOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (
            string.IsNullOrEmpty(options.Directory)
            || options.ReadersMax <= 0
            || options.WalBytesMax <= 0
            || options.DigestBytesPerSecond <= 0
            || options.TemporaryBytesMax <= 0
        )
        {
            throw new ArgumentException(
                $"Directory must not be empty and all limits must be positive, but the options were {options}.",
                nameof(options)
            );
        }

        _options = options;
#pragma warning disable RS0030 // The only fallback to the system clock, used to time queries.
        _time = options.Time ?? TimeProvider.System;
#pragma warning restore RS0030
        _wal = new WalCheckpointer(options.WalBytesMax, Checkpoint, _time);
        _corruption = new CorruptionCheck(OpenToCheck, _time);
        _queries = new QueryService(
            () => _readers ?? throw NotOpen,
            _accounts,
            _corruption.Suspect,
            NewAnswer,
            _time,
            options.Inline
        );
        string? enginesDirectory = options is { Disk: null, Inline: false }
            ? Path.GetFullPath(Path.Combine(options.Directory, "engines"))
            : null;
        _agreement = new ClusterEngineConfig(
            new Engines(
                new Engine(SqliteLibrary.Load(options.Library), options.ForeignKeys, options.Rules),
                enginesDirectory,
                followsForeignKeys: options.ExplicitForeignKeys is null
            )
        );
        _worker = new SqliteWorker("SQLite writer", options.Inline, keepsCaller: true);
        var manager = new TransactionManager(() => Database, _worker, _accounts, NewAnswer, _time, options.Inline)
        {
            Failed = _corruption.Suspect,
        };
        Remote = new RemoteCalls(manager, _queries, new PagedResults(manager.NewId, _time));
    }

    /// <summary>Gets the version of SQLite that this node currently uses, such as <c>3.35.5</c>.</summary>
    public string LibraryVersion => _agreement.Current.Library.Version;

    /// <summary>
    /// Gets the number of the SQL rule set that this node currently applies, starting at 1. A rule set defines which
    /// statements are accepted, what they cost, and which limits apply.
    /// </summary>
    public int SqlRulesVersion => _agreement.Current.Rules.Number;

    /// <summary>Whether this node is preparing an uploaded database. Thread-safe.</summary>
    internal bool IsPreparingLoad => Volatile.Read(ref _open)?.Loads.IsPreparing == true;

    /// <summary>
    /// Takes the request that rebuilds the inconsistent indexes found after a query, to be sent through the log; null
    /// if there are none. Thread-safe.
    /// </summary>
    internal SqlRequest? TakeRepair() =>
        _corruption.TakeRepair() is { } statements
            ? new SqlRequest([.. statements.Select(static sql => new SqlStatement(sql))])
            {
                StepBudget = SqlRequest.StepBudgetMax,
            }
            : null;

    /// <summary>Checks the whole file and records any corruption.</summary>
    internal void CheckIntegrity() => _corruption.Check();

    /// <summary>Whether statements may specify an expected row count.</summary>
    internal bool ExpectsRowCounts => _agreement.Current.Rules.ExpectsRowCounts;

    /// <summary>Whether requests may be sent in parts.</summary>
    internal bool TakesParts => _agreement.Current.Rules.TakesParts;

    /// <summary>Gets whether the cluster enforces foreign keys.</summary>
    public bool EnforcesForeignKeys => _agreement.Current.ForeignKeys;

    /// <summary>Gets whether the cluster has agreed on an engine, as of this node's applied log. Thread-safe.</summary>
    public bool HasAgreed => _agreement.InForce is not null;

    /// <summary>Gets the user accounts, as of this node's applied log. Thread-safe.</summary>
    public AccountList Accounts => _accounts.Current;

    /// <summary>
    /// Whether <see cref="Accounts"/> has been loaded. The list is empty until the database is open. Thread-safe.
    /// </summary>
    internal bool KnowsAccounts => _accounts.IsRead;

    /// <summary>
    /// Returns the name and version by which the node identifies this state machine. An entry that has crashed the
    /// process is retried when the version changes.
    /// </summary>
    public override string ToString() => $"SQLite {LibraryVersion}";

    /// <summary>
    /// Returns whether a <c>VACUUM</c> has freed space on a nearly full disk since the last call. The log still holds
    /// the deleted data until the next snapshot allows truncation. Thread-safe.
    /// </summary>
    internal bool TakeSpaceFreed() => Interlocked.Exchange(ref _hasFreedSpace, false);

    /// <summary>
    /// Returns statistics for up to 500 of the most expensive statements on this node since startup or
    /// <see cref="ForgetStatementCosts"/>, grouped by SQL text with values removed. The statements of an interactive
    /// transaction are counted at commit.
    /// </summary>
    public IReadOnlyList<SqlStatementCost> ReadStatementCosts() => _queries.Times.Read();

    /// <summary>
    /// Returns the failure of a write among the last 2,000 or so that this node has applied since startup; null if the
    /// write succeeded or is not known. Thread-safe.
    /// </summary>
    /// <param name="index">The write's log index.</param>
    internal SqlFailure? FindFailure(LogIndex index) => _queries.RecentResults.FindFailure(index);

    /// <summary>Resets the statement statistics.</summary>
    public void ForgetStatementCosts() => _queries.Times.Forget();

    internal TimeProvider Time => _time;

    /// <summary>
    /// The command that proposes this node's engine. This is the first command in a new database, and is harmless
    /// later.
    /// </summary>
    internal ReadOnlyMemory<byte> Proposal => SqlCommandCodec.Encode(_agreement.Engines.Own.Fingerprint);

    /// <inheritdoc/>
    public LogIndex Durable { get; private set; }

    /// <inheritdoc/>
    public bool QueriesRunBeside => true;

    /// <inheritdoc/>
    public bool IsDiskFull => Volatile.Read(ref _space)?.IsShort ?? false;

    /// <inheritdoc/>
    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        (!isDiskFull && CommandSender.Strip(command).Span is not [SqlFormat.Version, (byte)SqlCommandKind.Vacuum])
        || DiskFullCommandFilter.Allows(command, isDiskFull, Volatile.Read(ref _space));

    /// <summary>The writer connection's VFS, for tests.</summary>
    internal SqliteVfs WriterFiles => Factory.Writer;

    /// <summary>
    /// Whether the database was discarded after a failed fsync or corruption, including data reported as durable. The
    /// next start restores the newest snapshot (docs/internals/sqlite.md, J4 and J6).
    /// </summary>
    internal bool IsDiscarded => _isDiscarded;

    /// <summary>The used size of the WAL in bytes, as of the last commit.</summary>
    internal long WalBytes => (long)Database.Session.Hooks.WalPages * PageBytes;

    private static InvalidOperationException NotOpen => new("The database isn't open.");

    private OpenDatabase Database => _open ?? throw NotOpen;

    private Generations Files => _files ?? throw NotOpen;

    private ConnectionFactory Factory => State.Factory;

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        IReadOnlyList<StateRow> rows = [];
        try
        {
            await _worker.RunAsync(() => rows = Open(context));
            return rows;
        }
        catch (SqliteException exception) when (CorruptionCheck.IsNotUnderstood(exception))
        {
            throw new SqliteLibraryException(
                $"SQLite {LibraryVersion} can't read the schema of this database: {exception.Message}. If the other "
                    + "nodes use a newer SQLite version, start this node with the same library (graft start --sqlite)."
            );
        }
    }

    /// <inheritdoc/>
    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        int applied = 0;
        try
        {
            await _worker.RunAsync(ApplyShallow, ApplyRest);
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
            GuardFlushes(() =>
            {
                BatchTransaction transaction = Database.Batch;
                Transactions.RecordClock();
                while (
                    applied < batch.Count
                    && transaction.TryApplyShallow(batch[applied], AppliedAtOf(batch, applied), out byte[]? answer)
                )
                {
                    _queries.RecentResults.Record(batch.At(applied).Index, answer);
                    batch.Answer(applied++, answer);
                }
            });
            return applied == batch.Count;
        }

        void ApplyRest() =>
            GuardFlushes(() =>
            {
                BatchTransaction transaction = Database.Batch;
                Transactions.RecordClock();
                for (; applied < batch.Count; applied++)
                {
                    byte[] answer = transaction.Apply(batch[applied], AppliedAtOf(batch, applied));
                    _queries.RecentResults.Record(batch.At(applied).Index, answer);
                    batch.Answer(applied, answer);
                }
            });
    }

    /// <inheritdoc/>
    public async ValueTask CommitAsync(StateCommit commit)
    {
        ArgumentNullException.ThrowIfNull(commit);
        await _worker.RunAsync(() =>
        {
            if (_restored || Database.Batch.HasIncoming)
            {
                Install(commit);
            }
            else
            {
                GuardFlushes(() =>
                {
                    if (Planted.AppliedCommittedApart)
                    {
                        Database.Batch.Commit(static _ => { });
                        FlushWal();
                    }

                    AccountList accounts = Accounts;
                    Database.Batch.Commit(session => Write(session, commit));
                    if (!ReferenceEquals(accounts, Accounts))
                    {
                        // After a power loss, a node without a quorum must not accept credentials that had already been
                        // revoked.
                        FlushWal();
                    }

                    Durable = Planted.CommitTakenForDurable ? commit.Applied.Index : Durable;
                    _wal.AfterCommit(WalBytes, Database.Readers);
                    PrepareLoad();
                    CheckDiskSpace();
                    if (Database.Batch.Successor is { } engine)
                    {
                        SwitchEngine(engine);
                    }
                });
            }
        });
    }

    /// <inheritdoc/>
    public bool TryLeaveOpen() => !_restored && !_isDiscarded && Database.Batch.TryKeep();

    /// <inheritdoc/>
    public async ValueTask CheckpointAsync() =>
        await _worker.RunAsync(() =>
            GuardFlushes(() =>
            {
                LogIndex applied = ReadApplied(Database.Session.Connection);
                FlushWal();
                Durable = applied;
                Checkpoint();
            })
        );

    /// <summary>
    /// Returns whether the same statements, regardless of parameters, took more than a million steps when they last ran
    /// on this node. Thread-safe.
    /// </summary>
    /// <param name="command">
    /// The encoded command. Any bytes are accepted. Requests that are sent in parts are not recognized.
    /// </param>
    public bool TookLong(ReadOnlyMemory<byte> command)
    {
        try
        {
            return !_costly.IsEmpty
                && SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Statements
                && _costly.Has(body);
        }
        catch (SqlFormatException)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public bool StandsAlone(ReadOnlyMemory<byte> command) =>
        // Under rule sets 1 to 3, the query plans after a failed ALTER TABLE or CREATE INDEX depend on whether an
        // earlier entry of the batch changed the schema. In a transaction of its own, such a command gets the same
        // result on every node.
        SqlCommandCodec.StandsAlone(
            command,
            isolatesSchemaChanges: !_agreement.Current.Rules.ResetsEstimatesOnRollback
        );

    /// <inheritdoc/>
    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        query = SqlQueryCodec.ReadFrom(query, out QueryPrincipal asker);
        if (SqlQueryCodec.ReadAs(query, out string? user) is var own && SqlQueryCodec.IsForTransaction(own.Span))
        {
            return await Remote.HandleAsync(own[2..], asker, user, cancellation);
        }

        return SqlQueryCodec.IsForAccounts(query.Span)
            ? AccountCodec.Encode(Accounts)
            : await _queries.RunAsync(SqlQueryCodec.ForReader(query, asker), cancellation);
    }

    /// <summary>
    /// Runs a query from this process. <see cref="SqliteDatabase"/> calls this instead of <see cref="QueryAsync"/>, so
    /// that the query need not be serialized.
    /// </summary>
    /// <inheritdoc cref="QueryService.RunAsync(ReaderQuery, CancellationToken)" path="/exception"/>
    internal async ValueTask<SqlAnswer> QueryLocalAsync(ReaderQuery query, CancellationToken cancellation) =>
        SqlAnswerCodec.Decode(await _queries.RunAsync(query, cancellation));

    /// <inheritdoc cref="QueryService.DescribeAsync"/>
    internal ValueTask<SqlDescription> DescribeAsync(
        ReadOnlyMemory<byte> sql,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    ) => _queries.DescribeAsync(sql, asker, user, cancellation);

    /// <summary>
    /// Runs a query and streams its result in chunks as SQLite produces it. If the consumer is slow, unconsumed chunks
    /// are spilled to disk.
    /// </summary>
    /// <remarks>
    /// Each chunk is a complete result object. If a chunk ends partway through a statement's rows, the next one starts
    /// with a <see cref="SqlRows"/> that continues them. A statement's error may therefore follow rows that were
    /// already delivered. Limits apply to all chunks combined, and the last chunk carries the error if one is reached.
    /// The snapshot is held until the last chunk has been produced or the query is stopped.
    /// </remarks>
    /// <param name="query">The statements to run.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    public IAsyncEnumerable<SqlAnswer> StreamAsync(SqlQuery query, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        return _queries.StreamAsync(query, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(TakeImage());

    /// <inheritdoc/>
    public ValueTask<IStateDigest?> BeginDigestAsync()
    {
        Reader reader = OpenReader(State);
        reader.Begin();
        return ValueTask.FromResult<IStateDigest?>(
            new LogicalDigest(
                _wal.Register(reader, givesWay: true),
                _time,
                _options.DigestBytesPerSecond,
                _corruption.Suspect
            )
        );
    }

    /// <inheritdoc/>
    public async ValueTask RestoreAsync(Stream image)
    {
        ArgumentNullException.ThrowIfNull(image);
        IDiskFile? incoming = null;
        await _worker.RunAsync(() =>
        {
            Database.Batch.Abandon();
            Files.ClearIncoming();
            incoming = Files.CreateIncoming();
        });
        byte[] buffer = ArrayPool<byte>.Shared.Rent(CopyBytes);
        try
        {
            using IDiskFile file = incoming!;
            int count;
            for (long offset = 0; (count = await image.ReadAsync(buffer.AsMemory(0, CopyBytes))) > 0; offset += count)
            {
                (int length, long at) = (count, offset);
                await _worker.RunAsync(() => Files.WriteIncoming(file, buffer.AsSpan(0, length), at));
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        await _worker.RunAsync(CheckIncoming);
        _restored = true;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        Abandon();
        await EndTransactionsAsync();
        await _worker.RunAsync(() =>
        {
            _open?.Readers.AbortAll();
            _open?.Dispose();
            _open = null;
            _state?.Factory.Dispose();
        });
        _worker.Dispose();
    }

    /// <summary>Stops waiting for disk space. Any blocked work fails, and is applied again at the next start.</summary>
    public void Abandon() => Volatile.Read(ref _space)?.CancelWaits();

    private static void Write(WriterSession session, StateCommit commit)
    {
        if (commit.ReplacesRows)
        {
            session.DeleteRows();
        }

        foreach (StateRow row in commit.Rows)
        {
            session.SetRow(row.Key.Span, row.Value);
        }

        byte[] applied = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(applied, commit.Applied.Index.Value);
        session.SetRow(AppliedKey, applied);
    }

    private static LogIndex ReadApplied(SqliteConnection connection)
    {
        using SqliteStatement read = connection.Prepare("SELECT value FROM _graft_row WHERE key=x'00'");
        return read.StepOrThrow()
            ? new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(read.Bytes(0)))
            : LogIndex.Zero;
    }

    private static List<StateRow> ReadRows(SqliteConnection connection)
    {
        var rows = new List<StateRow>();
        using SqliteStatement read = connection.Prepare(
            "SELECT key, value FROM _graft_row WHERE key<>x'00' ORDER BY key"
        );
        while (read.StepOrThrow())
        {
            rows.Add(new StateRow(read.Bytes(0).ToArray(), (ReadOnlyMemory<byte>)read.Bytes(1).ToArray()));
        }

        return rows;
    }
}
