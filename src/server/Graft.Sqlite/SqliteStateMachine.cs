using Graft.Consensus;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// The state machine for one replicated SQLite database. Commands are SQL (<see cref="SqlRequest"/>), and every node
/// ends up with the same rows.
/// </summary>
/// <remarks>
/// SQL has its usual SQLite semantics, except that the current time and random numbers come from the log entry.
/// Anything that could differ between nodes is rejected (docs/internals/sqlite.md). <see cref="Replication"/> tells
/// whether every node executes the SQL or only the leader does. An instance serves one group, so a node with several
/// groups needs one for each.
/// </remarks>
public sealed partial class SqliteStateMachine : IDiskStateMachine, IMachineStop, IDigest, IAsyncDisposable
{
    private const int CopyBytes = 1024 * 1024;

    private readonly ReplicaServices _services;
    private readonly Reexecutor? _reexecutor;
#pragma warning disable CA2213 // Disposed by DisposeAsync, on the writer thread.
    private volatile IReplica? _replica;
#pragma warning restore CA2213

    // A replica of another kind that is receiving a state, and takes over when that state is committed.
    private IStoredReplica? _successor;
    private bool _isRestored;

    // Whether the file from before the switch may be waiting for a snapshot. Not set while it is about to be deleted.
    private volatile bool _keepsReplaced;
    private NodeId _self;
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

        if (options.MemoryBytes < MemoryShares.TotalMin)
        {
            throw new ArgumentException(
                $"MemoryBytes must be at least {MemoryShares.TotalMin >> 20} MiB, but was {options.MemoryBytes}.",
                nameof(options)
            );
        }

        if (options.FindReplicationProblem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(options));
        }

        _services = new ReplicaServices(options, () => _replica);
        _reexecutor = CreateReexecutor();
        Remote = new RemoteCalls(Transactions, _services.Queries, new PagedResults(Transactions.NewId, _services.Time));
    }

    /// <inheritdoc cref="ReplicaServices.Memory"/>
    internal SqliteMemory? Memory => _services.Memory;

    /// <summary>
    /// Gets the replication mode in force, as of this node's applied log. A database that is not open yet, or has not
    /// applied its first entry, reports <see cref="ReplicationMode.Statements"/>. Thread-safe.
    /// </summary>
    public ReplicationMode Replication => _replica?.Mode ?? ReplicationMode.Statements;

    /// <summary>Gets the version of SQLite that this node currently uses, such as <c>3.35.5</c>.</summary>
    public string LibraryVersion => EngineConfig.Current.Library.Version;

    /// <summary>
    /// Gets the number of the SQL rule set that this node currently applies, starting at 1. A rule set defines which
    /// statements are accepted, what they cost, and which limits apply.
    /// </summary>
    public int SqlRulesVersion => EngineConfig.Current.Rules.Number;

    /// <summary>
    /// Takes the request that rebuilds the inconsistent indexes found after a query, to be sent through the log; null
    /// if there are none. Thread-safe.
    /// </summary>
    internal SqlRequest? TakeRepair() =>
        _replica?.TakeRepair() is { } statements
            ? new SqlRequest([.. statements.Select(static sql => new SqlStatement(sql))])
            {
                StepBudget = SqlRequest.StepBudgetMax,
                TimeLimit = WriteAllowance.TimeMax,
            }
            : null;

    /// <summary>Checks the whole file and records any corruption.</summary>
    internal void CheckIntegrity() => Replica.CheckIntegrity();

    /// <summary>Whether statements may specify an expected row count.</summary>
    internal bool ExpectsRowCounts => EngineConfig.Current.Rules.ExpectsRowCounts;

    /// <summary>Whether requests may be sent in parts.</summary>
    internal bool TakesParts => EngineConfig.Current.Rules.TakesParts;

    /// <summary>Gets whether the cluster enforces foreign keys.</summary>
    public bool EnforcesForeignKeys => EngineConfig.Current.ForeignKeys;

    /// <summary>Gets whether the cluster has agreed on an engine, as of this node's applied log. Thread-safe.</summary>
    public bool HasAgreed => EngineConfig.InForce is not null;

    /// <summary>Gets the user accounts, as of this node's applied log. Thread-safe.</summary>
    public AccountList Accounts => _services.Accounts.Current;

    /// <summary>
    /// Whether <see cref="Accounts"/> has been loaded. The list is empty until the database is open. Thread-safe.
    /// </summary>
    internal bool KnowsAccounts => _services.Accounts.IsRead;

    /// <summary>
    /// Returns the name and version by which the node identifies this state machine. An entry that has crashed the
    /// process is retried when the version changes.
    /// </summary>
    public override string ToString() => $"SQLite {LibraryVersion}";

    /// <summary>
    /// Returns whether a <c>VACUUM</c> has freed space on a nearly full disk since the last call. The log still holds
    /// the deleted data until the next snapshot allows truncation. Thread-safe.
    /// </summary>
    internal bool TakeSpaceFreed() => _services.TakeSpaceFreed();

    /// <summary>
    /// Returns statistics for up to 500 of the most expensive statements on this node since startup or
    /// <see cref="ForgetStatementCosts"/>, grouped by SQL text with values removed. The statements of an interactive
    /// transaction are counted at commit.
    /// </summary>
    public IReadOnlyList<SqlStatementCost> ReadStatementCosts() => _services.Queries.Times.Read();

    /// <summary>
    /// Returns the failure of a write among the last 2,000 or so that this node has applied since startup; null if the
    /// write succeeded or is not known. Thread-safe.
    /// </summary>
    /// <param name="index">The write's log index.</param>
    internal SqlFailure? FindFailure(LogIndex index) => _services.Queries.RecentResults.FindFailure(index);

    /// <summary>Resets the statement statistics.</summary>
    public void ForgetStatementCosts() => _services.Queries.Times.Forget();

    internal TimeProvider Time => _services.Time;

    /// <summary>
    /// The command that proposes this node's engine for a new database that replicates statements. The command is
    /// harmless later.
    /// </summary>
    internal ReadOnlyMemory<byte> Proposal =>
        SqlCommandCodec.Encode(
            EngineConfig
                .Engines.Own.WithRulesUpTo(_services.Options.StatementRules ?? RuleSets.LastForStatements)
                .Fingerprint
        );

    /// <inheritdoc/>
    public LogIndex Durable => _replica?.Durable ?? LogIndex.Zero;

    /// <inheritdoc/>
    public bool QueriesRunBeside => true;

    /// <inheritdoc/>
    public bool IsDiskFull => _services.Space?.IsShort ?? false;

    /// <inheritdoc/>
    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        IsVacuum(command) && Space is { } space
            ? space.FreeBytes >= VacuumBytes
            : !isDiskFull || DiskFullCommandFilter.Allows(command);

    /// <summary>The writer connection's VFS, for tests.</summary>
    internal SqliteVfs WriterFiles => Factory.Writer;

    /// <summary>
    /// Whether the database was discarded after a failed fsync or corruption, including data reported as durable. The
    /// node then restores the newest snapshot (docs/internals/statement-replication.md, J4 and J6).
    /// </summary>
    internal bool IsDiscarded => _replica?.IsDiscarded ?? false;

    /// <summary>The used size of the WAL or of the page store's journal in bytes, as of the last commit.</summary>
    internal long WalBytes => Replica.JournalBytes;

    /// <summary>The size of the database file in bytes. Thread-safe.</summary>
    internal long DatabaseBytes => _replica?.DatabaseBytes ?? 0;

    bool IDiskStateMachine.FollowsClock => _replica is not null && EngineConfig.Current.Rules.FollowsClock;

    private IReplica Replica => _replica ?? throw ReplicaServices.NotOpen;

    private ConnectionFactory Factory => _replica?.FactoryIfOpen ?? throw ReplicaServices.NotOpen;

    private ClusterEngineConfig EngineConfig => _services.EngineConfig;

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(context);
        IReadOnlyList<StateRow> rows = [];
        try
        {
            await _services.Writer.RunAsync(() => rows = Open(context));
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
    /// <exception cref="InvalidOperationException">The database replicates effects.</exception>
    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(batch);
        if (Replica is EmptyReplica empty)
        {
            await _services.Writer.RunAsync(() => BeginStatements(empty));
        }

        if (Replica is not StatementReplica replica)
        {
            throw new InvalidOperationException(
                "This database replicates effects, so only the leader executes commands. Pass the SqliteStateMachine "
                    + "to the node directly, without a wrapper."
            );
        }

        await replica.ApplyAsync(batch);
    }

    /// <inheritdoc/>
    public async ValueTask CommitAsync(StateCommit commit)
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(commit);
        IStoredReplica? successor = _successor is { HasReplacement: true } ? _successor : null;
        bool wasEmpty = successor is not null && !HasAgreed;
        if (successor is not null)
        {
            await _services.Writer.RunAsync(() => ChangeMode(successor, commit));
        }
        else
        {
            await Replica.CommitAsync(commit);
        }

        if (_reexecutor is not null)
        {
            await _reexecutor.VerifyAsync();
        }

        // The file from before the switch is kept only until a snapshot contains the new state.
        if (_isRestored || wasEmpty)
        {
            _isRestored = false;
            bool wasWrong = commit.ReplacesWrongState && successor is not null;
            await _services.Writer.RunAsync(() => _services.Files.DeleteReplaced(setAside: wasWrong));
        }
        else if (successor is not null)
        {
            _keepsReplaced = true;
        }
    }

    /// <inheritdoc/>
    public bool TryLeaveOpen() => _successor is null && Replica.TryLeaveOpen();

    /// <inheritdoc/>
    public async ValueTask CheckpointAsync()
    {
        CallerContext.Leave();
        await _services.Writer.RunAsync(Replica.Checkpoint);
    }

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
            return !_services.ExpensiveStatements.IsEmpty
                && SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Statements
                && _services.ExpensiveStatements.Has(body);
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
            isolatesSchemaChanges: !EngineConfig.Current.Rules.ResetsEstimatesOnRollback
        );

    /// <inheritdoc/>
    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        CallerContext.Leave();
        return await AnswerAsync(query, new QueryContext(), cancellation);
    }

    private ValueTask<ReadOnlyMemory<byte>> AnswerAsync(
        ReadOnlyMemory<byte> query,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        Named.ThrowIfRetired();
        query = SqlQueryCodec.ReadFrom(query, out QueryPrincipal asker);
        if (SqlQueryCodec.ReadAs(query, out string? user) is var own && SqlQueryCodec.IsForTransaction(own.Span))
        {
            return Remote.HandleAsync(own[2..], asker, user, context, cancellation);
        }

        if (ChangeQuery.Is(own.Span))
        {
            return ToMemoryAsync(AnswerSubscriberAsync(own, asker, user, cancellation));
        }

        if (!SqlQueryCodec.IsForAccounts(query.Span))
        {
            return _services.Queries.RunAsync(SqlQueryCodec.ForReader(query, asker), context, cancellation);
        }

        return KnowsAccounts
            ? new(AccountCodec.Encode(Accounts))
            : throw new SqliteException(ResultCode.Corrupt, "This node can't read the database's accounts.");

        static async ValueTask<ReadOnlyMemory<byte>> ToMemoryAsync(ValueTask<byte[]> result) => await result;
    }

    /// <summary>
    /// Runs a query from this process. <see cref="SqliteDatabase"/> calls this instead of <see cref="QueryAsync"/>, so
    /// that the query need not be serialized.
    /// </summary>
    /// <inheritdoc cref="QueryService.RunAsync(ReaderQuery, QueryContext, CancellationToken)" path="/exception"/>
    internal async ValueTask<SqlAnswer> QueryLocalAsync(
        ReaderQuery query,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        Named.ThrowIfRetired();
        ValueTask<ReadOnlyMemory<byte>> running;
        using (InlineWork.EnterOwnCode())
        {
            running = _services.Queries.RunAsync(query, context, cancellation);
        }

        return SqlAnswerCodec.Decode(await running);
    }

    /// <inheritdoc cref="QueryService.DescribeAsync"/>
    internal ValueTask<SqlDescription> DescribeAsync(
        ReadOnlyMemory<byte> sql,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    )
    {
        Named.ThrowIfRetired();
        return _services.Queries.DescribeAsync(sql, asker, user, cancellation);
    }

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
        Named.ThrowIfRetired();
        return CallerContext.DetachAsync(_services.Queries.StreamAsync(query, cancellation));
    }

    /// <inheritdoc/>
    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult(Replica.Capture());

    /// <inheritdoc/>
    public ValueTask<IStateDigest?> BeginDigestAsync() => ValueTask.FromResult<IStateDigest?>(Replica.BeginDigest());

    /// <inheritdoc/>
    /// <remarks>The image determines the replication mode of the restored database.</remarks>
    public async ValueTask RestoreAsync(Stream image)
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(image);
        await _services.Writer.RunAsync(RollBack);
        byte[] buffer = NetworkBuffers.Pool.Rent(CopyBytes);
        IImageReceiver? receiver = null;
        try
        {
            Memory<byte> chunk = buffer.AsMemory(0, CopyBytes);
            int count = await image.ReadAtLeastAsync(
                chunk,
                EffectsImageHeader.Magic.Length,
                throwOnEndOfStream: false,
                CancellationToken.None
            );
            ReplicationMode mode = chunk.Span[..count].StartsWith(EffectsImageHeader.Magic)
                ? ReplicationMode.Effects
                : ReplicationMode.Statements;
            await _services.Writer.RunAsync(() => receiver = ReplicaFor(mode).BeginRestore());
            for (; count > 0; count = await image.ReadAsync(chunk, CancellationToken.None))
            {
                await _services.Writer.RunAsync(() => receiver!.Write(chunk.Span[..count]));
            }

            await _services.Writer.RunAsync(receiver!.Complete);
            _isRestored = true;
        }
        finally
        {
            receiver?.Dispose();
            NetworkBuffers.Pool.Return(buffer);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        Abandon();
        _services.Changes.Maintenance.Dispose();
        _services.Upkeep.Dispose();
        _services.Changes.Copies.Close();
        await EndTransactionsAsync();
        if (_reexecutor is not null)
        {
            await _reexecutor.DisposeAsync();
        }

        await _services.Writer.RunAsync(() =>
        {
            _successor?.Dispose();
            _replica?.Dispose();
            _services.FilesIfOpen?.Close();
        });
        _services.Writer.Dispose();
    }

    /// <summary>Stops waiting for disk space. Any blocked work fails, and is applied again at the next start.</summary>
    public void Abandon() => _services.Space?.CancelWaits();

    // The directory decides the mode, whatever the options say.
    private IReadOnlyList<StateRow> Open(MachineContext context)
    {
        _services.OpenDirectory(context.Group);
        Remote.Self = _self = context.Node;
        if (!IsNamed)
        {
            // All databases of a node share this copy of the library.
            EngineConfig.Engines.KeepOwn();
        }

        if (_services.Files.ReplicatesEffects)
        {
            var effects = new EffectsReplica(_services);
            if (effects.HasState)
            {
                _replica = effects;
                _keepsReplaced = true;
                return effects.Open();
            }

            // Start like a new node, because the newest snapshot may precede the switch.
            _services.Alarm?.Invoke(
                "The database was discarded, and is restored from the latest snapshot and the log. "
                    + (effects.DiscardReason ?? "The page store's files are missing.")
            );
            effects.Dispose();
            _services.Files.Fail();
            _services.OpenDirectory(context.Group);
        }

        _services.Files.DeleteStore();
        _replica = _services.Files.HasState ? new StatementReplica(_services) : new EmptyReplica(_services);
        return _replica.Open();
    }

    private IStoredReplica ReplicaFor(ReplicationMode mode)
    {
        if (Replica is IStoredReplica stored && stored.Mode == mode)
        {
            return stored;
        }

        return _successor ??=
            mode == ReplicationMode.Effects ? new EffectsReplica(_services) : new StatementReplica(_services);
    }

    private void RollBack()
    {
        IStoredReplica? successor = _successor;
        (_successor, _isRestored) = (null, false);
        successor?.Retire();
        Replica.RollBack();
    }

    private void ChangeMode(IStoredReplica successor, StateCommit commit)
    {
        IReplica previous = Replica;
        successor.Install(
            previous switch
            {
                EmptyReplica empty => empty.WithStoredRows(commit),
                StatementReplica statements => statements.WithStoredRows(commit),
                _ => commit,
            }
        );
        (_replica, _successor) = (successor, null);
        previous.Retire();
    }

    // The first command comes from an old log, or from a caller that has no executor.
    private void BeginStatements(EmptyReplica empty)
    {
        RollBack();
        var statements = (StatementReplica)ReplicaFor(ReplicationMode.Statements);
        statements.PrepareEmpty();
        ChangeMode(statements, empty.LastCommit);
    }
}
