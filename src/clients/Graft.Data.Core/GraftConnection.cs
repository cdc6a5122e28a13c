using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Graft.Client;
using Graft.Network;
using ConnectionMemory = Graft.Sqlite.ConnectionMemory;

namespace Graft.Data;

/// <summary>A connection to a Graft cluster, used like <c>SqliteConnection</c>.</summary>
/// <remarks>
/// Connections are lightweight: unless pooling is off, all those with the same connection string, or from the same
/// <see cref="GraftDataSource"/>, share sockets. A connection executes its calls one at a time in the order in which
/// they were made, even if earlier calls were not awaited. For concurrency, open several connections. Multiple readers
/// may be open at once.
/// </remarks>
public sealed partial class GraftConnection : DbConnection
{
    private static readonly StateChangeEventArgs Opened = new(ConnectionState.Closed, ConnectionState.Open);
    private static readonly StateChangeEventArgs Closed = new(ConnectionState.Open, ConnectionState.Closed);

    private GraftDataSource? _source;
    private Cluster? _cluster;
    private Session? _session;
    private ConnectionMemory _memory = new();
    private readonly ConnectionEnlistment _enlistment = new();
    private readonly HashSet<GraftDataReader> _readers = [];
#pragma warning disable CA2213 // Close rolls the transaction back.
    private GraftTransaction? _transaction;
#pragma warning restore CA2213
    private int? _defaultTimeout;
    private bool _hasLostCluster;
    private bool _hasReportedBroken;

    /// <summary>Creates a closed connection without a connection string.</summary>
    public GraftConnection() => Turns = new CallSerializer(ReportBroken);

    /// <summary>Creates a closed connection.</summary>
    /// <param name="connectionString">
    /// The connection string, such as <c>Host=node1:8080,node2:8080,node3:8080</c>.
    /// </param>
    /// <exception cref="ArgumentException">The connection string is invalid. The message explains why.</exception>
    public GraftConnection(string? connectionString)
        : this() => ConnectionString = connectionString;

    internal GraftConnection(GraftDataSource source)
        : this(source.ConnectionString) => _source = source;

    /// <summary>
    /// Gets or sets the connection string. See <see cref="GraftConnectionStringBuilder"/> for its keywords.
    /// </summary>
    /// <exception cref="InvalidOperationException">The value is set while the connection is open.</exception>
    /// <exception cref="ArgumentException">The connection string is invalid. The message explains why.</exception>
    [AllowNull]
    public override string ConnectionString
    {
        get;
        set
        {
            if (_session is not null)
            {
                throw new InvalidOperationException("ConnectionString cannot be set when the connection is open.");
            }

            Settings = new GraftConnectionStringBuilder(value);
            (_source, _memory) = (null, new ConnectionMemory());
            field = value ?? "";
        }
    } = "";

    /// <summary>Gets the database name, which is <c>main</c> for the default database.</summary>
    public override string Database => Settings.IsNamed ? Settings.Database : "main";

    /// <summary>Gets the node addresses from the connection string.</summary>
    public override string DataSource => Settings.Host;

    /// <summary>Gets the SQLite version that the cluster runs, such as <c>3.53.4</c>.</summary>
    /// <exception cref="InvalidOperationException">The connection isn't open.</exception>
    public override string ServerVersion
    {
        get
        {
            OpenSession();
            using GraftCommand command = CreateCommand();
            command.CommandText = "SELECT sqlite_version()";
            return (string)command.ExecuteScalar()!;
        }
    }

    /// <summary>
    /// Gets the state. It is <see cref="ConnectionState.Broken"/> after a call has failed because the database was
    /// dropped or its cluster was replaced, or after a call has lost the temporary tables. <see cref="Open"/> then
    /// reopens the connection.
    /// </summary>
    /// <remarks>
    /// The state stays <see cref="ConnectionState.Open"/> until the application ends its transaction. Entity Framework
    /// reopens a broken connection, and would commit the transaction's remaining commands one by one.
    /// </remarks>
    public override ConnectionState State =>
        _session is null ? ConnectionState.Closed
        : MustReopen && _transaction is null && !IsEnlisted ? ConnectionState.Broken
        : ConnectionState.Open;

    /// <inheritdoc/>
    public override int ConnectionTimeout => Settings.ConnectTimeout;

    /// <summary>
    /// Gets or sets the timeout in seconds for commands that do not set their own, or 0 for no limit.
    /// </summary>
    public int DefaultTimeout
    {
        get => _defaultTimeout ?? Settings.DefaultTimeout;
        set => _defaultTimeout = value;
    }

    /// <inheritdoc/>
    public override bool CanCreateBatch => true;

    /// <inheritdoc/>
    protected override DbProviderFactory DbProviderFactory => GraftProviderFactory.Instance;

    /// <summary>Serializes this connection's calls.</summary>
    internal CallSerializer Turns { get; }

    private bool IsEnlisted => _enlistment.Current is not null;

    private bool MustReopen =>
        _session is { } session && (_hasLostCluster || (_memory.IsTemporaryLost && !session.IsInTransaction));

    private GraftConnectionStringBuilder Settings { get; set; } = new();

    /// <summary>
    /// Opens the connection. Waits until a node responds, unless one has responded on the shared sockets within the
    /// last 5 seconds.
    /// </summary>
    /// <exception cref="GraftSqlException">No node responded, or authentication failed.</exception>
    public override void Open() => SyncOverAsync.Wait(() => OpenAsync(CancellationToken.None));

    /// <inheritdoc cref="Open"/>
    public override Task OpenAsync(CancellationToken cancellationToken)
    {
        // Without async flow, only the caller's thread has the scope.
        System.Transactions.Transaction? ambient = Settings.Enlist ? System.Transactions.Transaction.Current : null;
        return MustReopen ? ReopenAsync(ambient, cancellationToken) : ConnectAsync(ambient, cancellationToken);
    }

    /// <summary>Closes the connection and rolls back its transaction. An enlisted transaction continues.</summary>
    public override void Close() => SyncOverAsync.Wait(DisconnectAsync);

    /// <inheritdoc cref="Close"/>
    public override Task CloseAsync() => DisconnectAsync();

    /// <summary>Not supported, because each database has its own accounts.</summary>
    /// <param name="databaseName">Ignored.</param>
    /// <exception cref="NotSupportedException">Always thrown.</exception>
    public override void ChangeDatabase(string databaseName) =>
        throw new NotSupportedException(
            "Changing the database is not supported. Open another connection with Database=NAME."
        );

    /// <summary>Creates a command associated with this connection and its active transaction.</summary>
    public new GraftCommand CreateCommand() => new(null, this, _transaction);

    /// <summary>Returns the list of collections that <see cref="GetSchema(string)"/> supports.</summary>
    public override DataTable GetSchema() => GetSchema(DbMetaDataCollectionNames.MetaDataCollections);

    /// <summary>Returns schema information about the database's tables, columns, indexes or foreign keys.</summary>
    /// <param name="collectionName">The collection, such as <c>Tables</c> or <c>Columns</c>.</param>
    /// <exception cref="ArgumentException">The collection does not exist.</exception>
    public override DataTable GetSchema(string collectionName) => GetSchema(collectionName, []);

    /// <summary>Returns schema information filtered by restrictions, such as a table name.</summary>
    /// <param name="collectionName">The collection, such as <c>Columns</c>.</param>
    /// <param name="restrictionValues">A table name and, for some collections, a column or index name.</param>
    /// <exception cref="ArgumentException">The collection does not exist or supports fewer restrictions.</exception>
    public override DataTable GetSchema(string collectionName, string?[] restrictionValues)
    {
        ArgumentNullException.ThrowIfNull(collectionName);
        return SchemaCollections.Read(this, collectionName, restrictionValues);
    }

    /// <summary>
    /// Resolves a write whose outcome was unknown (see <see cref="GraftSqlException.UnknownWrite"/>). The outcome is
    /// final: a write that has not been applied by then never will be.
    /// </summary>
    /// <param name="write">The ID of the write.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>Whether the write took effect.</returns>
    /// <exception cref="GraftSqlException">The outcome is not known yet, or can no longer be determined.</exception>
    public Task<bool> HasTakenEffectAsync(WriteId write, CancellationToken cancellationToken = default) =>
        SyncOverAsync.RunAsync(async () =>
        {
            OpenSession(nameof(HasTakenEffectAsync));
            try
            {
                return await _cluster!.HasTakenEffectAsync(write, cancellationToken);
            }
            catch (GraftException failed)
            {
                throw FailureMap.Of(failed);
            }
        });

    /// <summary>
    /// Clears the pool for a connection string. The shared sockets close once the currently open connections have
    /// closed, and later connections use new sockets. To close the sockets of a <see cref="GraftDataSource"/>, dispose
    /// the data source.
    /// </summary>
    /// <param name="connection">Any connection with that connection string.</param>
    public static void ClearPool(GraftConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        SyncOverAsync.Wait(() => SharedClusters.ClearAsync(connection.Settings.ConnectionString));
    }

    /// <summary>
    /// Clears the pools of all connections created from a connection string. Their sockets close once the currently
    /// open connections have closed.
    /// </summary>
    public static void ClearAllPools() => SyncOverAsync.Wait(SharedClusters.ClearAllAsync);

    /// <summary>Creates a batch associated with this connection and its active transaction.</summary>
    public new GraftBatch CreateBatch() => new(this, _transaction);

    /// <inheritdoc/>
    protected override DbBatch CreateDbBatch() => CreateBatch();

    /// <inheritdoc/>
    protected override DbCommand CreateDbCommand() => CreateCommand();

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        await CloseAsync();
        await base.DisposeAsync();
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close();
        }

        base.Dispose(disposing);
    }

    /// <summary>Registers a reader to be closed with the connection.</summary>
    internal GraftDataReader Track(GraftDataReader reader)
    {
        lock (_readers)
        {
            _readers.Add(reader);
        }

        return reader;
    }

    /// <summary>Unregisters a reader that has closed.</summary>
    internal void Forget(GraftDataReader reader)
    {
        lock (_readers)
        {
            _readers.Remove(reader);
        }
    }

    /// <summary>Executes statements. Must be called from within <see cref="Turns"/>.</summary>
    /// <param name="statements">The statements.</param>
    /// <param name="isAtomic">Whether an error rolls back all of the statements, even within a transaction.</param>
    /// <param name="timeout">The timeout in seconds, or 0 for no limit.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="GraftSqlException">A statement failed.</exception>
    /// <exception cref="GraftException">The cluster did not respond.</exception>
    internal ValueTask<AnswerPart[]> ExecuteAsync(
        BoundStatement[] statements,
        bool isAtomic,
        int timeout,
        CancellationToken cancellation
    )
    {
        (Session session, TimeSpan limit) = (OpenSession(), Session.TimeoutOf(timeout));
        return _enlistment.Current?.ExecuteAsync(statements, isAtomic, limit, cancellation)
            ?? Telemetry.ExecuteAsync(session, statements, isAtomic, limit, cancellation);
    }

    /// <summary>
    /// Updates <see cref="State"/> after a call has failed. The state must not change earlier, because Entity Framework
    /// reopens a broken connection, and would continue without its transaction and without an error.
    /// </summary>
    internal void RecordFailure() => _hasLostCluster = _cluster is { IsReplaced: true };

    /// <summary>Returns the operations on this connection's database, or null for the default database.</summary>
    internal NamedDatabase? FindNamedDatabase(int? timeout) =>
        Settings.IsNamed
            ? new NamedDatabase(Settings, _source?.Clusters, Session.TimeoutOf(timeout ?? DefaultTimeout))
            : null;

    private Task<Cluster> UseClusterAsync(CancellationToken cancellation, bool checksName = false) =>
        _source?.Clusters.ConnectAsync(cancellation, checksName)
        ?? SharedClusters.ConnectAsync(Settings, cancellation, checksName);

    private async Task<Cluster> ReconnectAsync(CancellationToken cancellation)
    {
        (Cluster old, _cluster) = (_cluster!, await UseClusterAsync(cancellation));
        await old.LeaveAsync();
        return _cluster;
    }

    private void ReportBroken()
    {
        if (State == ConnectionState.Broken && !Interlocked.Exchange(ref _hasReportedBroken, true))
        {
            using BlockingContext.Scope scope = BlockedCaller.Suspend();
            OnStateChange(new StateChangeEventArgs(ConnectionState.Open, ConnectionState.Broken));
        }
    }

    private async Task ReopenAsync(System.Transactions.Transaction? ambient, CancellationToken cancellation)
    {
        CallerContext.Leave();
        await DisconnectAsync();
        await ConnectAsync(ambient, cancellation);
    }

    private Session OpenSession([CallerMemberName] string operation = "") =>
        _session ?? throw new InvalidOperationException($"{operation} can only be called when the connection is open.");

    private Task ConnectAsync(System.Transactions.Transaction? ambient, CancellationToken cancellation)
    {
        Task<bool> opening = Turns.RunAsync(
            async () =>
            {
                if (_session is not null)
                {
                    return false;
                }

                try
                {
                    _cluster = await UseClusterAsync(cancellation, checksName: ambient is not null);
                }
                catch (GraftException failed)
                {
                    throw FailureMap.Of(failed);
                }

                _hasLostCluster = false;
                _session = await StartSessionAsync(_cluster, ambient);
                if (_cluster.IsNamed && ambient is null)
                {
                    _session.AllowReconnect(ReconnectAsync);
                }

                return true;
            },
            cancellation
        );
        return SyncOverAsync.RunAsync(async () =>
        {
            if (await opening)
            {
                // Raise the event outside the serialized call, because handlers may run commands.
                BlockedCaller.Leave();
                OnStateChange(Opened);
            }
        });
    }

    private Task DisconnectAsync()
    {
        Task<Cluster?> closing = Turns.RunAsync(async () =>
        {
            if (_session is not { } session)
            {
                return null;
            }

            _session = null;
            _enlistment.Clear();
            _transaction?.Complete();
            _transaction = null;
            await session.AbandonAsync();
            return _cluster;
        });
        return SyncOverAsync.RunAsync(async () =>
        {
            if (await closing is { } cluster)
            {
                await LeaveAsync(cluster);
            }
        });
    }

    private async Task LeaveAsync(Cluster cluster)
    {
        GraftDataReader[] readers;
        lock (_readers)
        {
            readers = [.. _readers];
        }

        // A reader with CommandBehavior.CloseConnection finds the connection already closed.
        foreach (GraftDataReader reader in readers)
        {
            await reader.DisposeAsync();
        }

        await cluster.LeaveAsync();
        BlockedCaller.Leave();
        bool wasBroken = Interlocked.Exchange(ref _hasReportedBroken, false);
        OnStateChange(wasBroken ? new StateChangeEventArgs(ConnectionState.Broken, ConnectionState.Closed) : Closed);
    }
}
