using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// A connection that reads one generation (file) of the database. It has its own large-stack thread, because SQLite
/// compiles recursively.
/// </summary>
internal sealed class Reader : IDisposable
{
    private const int CachedStatementsMax = 64;

    // The value that last_insert_rowid() returns, and the schema version whose virtual tables are connected.
    private long _shownRowId;
    private long? _connectedSchema;

    private readonly int _keptAnswerBytes;
    private readonly SqliteStatement _begin;
    private readonly SqliteStatement _pinSnapshot;
    private readonly SqliteStatement _end;
    private readonly SqliteStatement _schema;
    private SqliteStatement? _applied;
    private (long Version, SchemaCosts Costs, SchemaNames Names) _known = (-1, SchemaCosts.Empty, SchemaNames.Empty);
    private byte[] _timeZone = [];
    private volatile bool _isReading;

    /// <summary>Takes ownership of a connection, and of the view if the database is another program's.</summary>
    internal Reader(
        SqliteConnection connection,
        SqliteConnection functions,
        SqlRules rules,
        TimeProvider time,
        bool inline,
        PinnedView? external = null,
        bool isOnDemand = false
    )
    {
        (Connection, Rules, External) = (connection, rules, external);
        Hooks = new ReaderHooks(connection, time);
        Functions = new MeteredFunctions(connection, functions, SqlErrors.Standard, isQuery: true, marksSubtypes: true);
        Worker = new SqliteWorker("SQLite reader", inline, isOnDemand: isOnDemand)
        {
            SharedThreads = QueryThreads.Shared,
        };
        Answer = new SqlAnswerWriter();
        _keptAnswerBytes = isOnDemand ? 32 << 10 : SqlByteWriter.PooledBytesMax;
        Gate = new StatementGate(connection, SqlErrors.Standard, RuleSets.Newest);
        try
        {
            SchemaTable.Register(connection);
            ReaderConnection.Register(connection);
            Functions.Uuids = new UuidFunctions(connection, time);
            Functions.Vectors = new VectorSearch(connection)
            {
                WhyNotRead = table => Hooks.Authorizer.Rights?.WhyNotRead(table),
            };
            _begin = connection.Prepare("BEGIN");
            _end = connection.Prepare("COMMIT");
            _pinSnapshot = connection.Prepare(
                external is null
                    ? $"SELECT value FROM _graft_setting WHERE name='{WriterSession.TimeZoneSetting}'"
                    : "SELECT name FROM sqlite_master WHERE rowid=0"
            );
            _schema = connection.Prepare("PRAGMA schema_version");
        }
        catch
        {
            _pinSnapshot?.Dispose();
            _end?.Dispose();
            _begin?.Dispose();
            Worker.Dispose();
            Answer.Dispose();
            Functions.Dispose();
            Hooks.Dispose();
            connection.Dispose();
            throw;
        }
    }

    internal SqliteConnection Connection { get; }

    /// <summary>
    /// The rule set that was active when the reader was opened. Some rules apply to queries as well as to writes.
    /// </summary>
    internal SqlRules Rules { get; }

    internal ReaderHooks Hooks { get; }

    internal MeteredFunctions Functions { get; }

    internal SqlMeasure Measure { get; } = new(isExact: true);

    /// <summary>The compile costs of the schema's names, as of the last <see cref="RefreshSchema"/>.</summary>
    internal SchemaCosts Costs => _known.Costs;

    /// <summary>The schema's names, as of the last <see cref="RefreshSchema"/>.</summary>
    internal SchemaNames Names => _known.Names;

    /// <summary>Records the duration of each statement; null if durations are not recorded.</summary>
    internal StatementTimes? Times { get; init; }

    /// <summary>
    /// The version that the connection reads, which the reader owns; null if the connection reads a WAL database.
    /// </summary>
    internal ReaderPin? Pin { get; init; }

    /// <summary>The pinned state of another program's database; null for the node's own database.</summary>
    internal PinnedView? External { get; }

    /// <summary>Selects <see cref="Applied"/> from a WAL database, as 8 little-endian bytes.</summary>
    internal string? AppliedSql { private get; init; }

    /// <summary>The last log entry in the snapshot of <see cref="TryBegin"/>.</summary>
    internal LogIndex Applied { get; private set; }

    /// <summary>The node's recent temporary names; null under statement replication.</summary>
    internal RecentTemporaryNames? TemporaryNames => Pin?.Pages.Factory.TemporaryNames;

    /// <inheritdoc cref="WriterSession.CarriesConnections"/>
    internal bool CarriesConnections => Pin is not null && Rules.CarriesConnections;

    /// <summary>Whether the connection has one client's objects or pragmas, and must serve no other query.</summary>
    internal bool IsPrivate { get; set; }

    internal StatementGate Gate { get; }

    internal SqliteWorker Worker { get; }

    internal StatementCache Cache { get; } = new(CachedStatementsMax);

    internal ParameterBinder Binder { get; } = new(SqlErrors.Standard);

    internal SqlAnswerWriter Answer { get; }

    /// <summary>
    /// The share of the principal that is using the reader; null while the reader is idle. Managed by the pool.
    /// </summary>
    internal ReaderShare? Share { get; set; }

    /// <summary>Whether the current query's result is streamed. Managed by the pool.</summary>
    internal bool IsStream { get; set; }

    /// <summary>Whether the reader holds a snapshot, which pins the WAL. Thread-safe.</summary>
    internal bool IsReading => _isReading;

    public void Dispose()
    {
        _isReading = false;
        Worker.Dispose();
        Cache.Dispose();
        _begin.Dispose();
        _pinSnapshot.Dispose();
        _end.Dispose();
        _schema.Dispose();
        _applied?.Dispose();
        Answer.Dispose();
        Hooks.Dispose();
        Connection.Dispose();
        Functions.Dispose();
        Pin?.Dispose();
        External?.Dispose();
    }

    /// <inheritdoc cref="ReaderPin.ThrowIfFailed"/>
    internal void ThrowIfUnreadable()
    {
        Pin?.ThrowIfFailed();
        External?.ThrowIfFailed();
    }

    /// <summary>Like <see cref="Begin"/>, for a pooled reader, which pins no version while idle.</summary>
    /// <returns>False if the last commit is of another generation, so that this reader can't see it.</returns>
    internal bool TryBegin()
    {
        if (Pin?.TryAcquire() == false)
        {
            return false;
        }

        Begin();
        Applied = Pin?.Version.Applied ?? External?.Applied ?? (AppliedSql is null ? LogIndex.Zero : ReadApplied());
        return true;
    }

    /// <summary>Takes a snapshot of the last commit. This is fast and can run on any thread.</summary>
    internal void Begin()
    {
        _isReading = true;
        _begin.Run();
        if (!Planted.ImageSeesLaterCommits)
        {
            // This first read establishes the snapshot and loads the snapshot's time zone.
            if (_pinSnapshot.StepOrThrow() && Rules.AgreesOnTimeZone && !_pinSnapshot.Bytes(0).SequenceEqual(_timeZone))
            {
                _timeZone = _pinSnapshot.Bytes(0).ToArray();
                Connection.TimeZone = SqlTimeZone.Parse(Encoding.UTF8.GetString(_timeZone));
            }

            _pinSnapshot.Reset();
        }
    }

    /// <summary>Reloads the schema information if this snapshot's schema differs from the previous one's.</summary>
    internal void RefreshSchema()
    {
        long version = ReadSchemaVersion();
        if (version != _known.Version)
        {
            LoadSchema();
            _known.Version = version;
        }
    }

    /// <summary>Reloads the schema information, including a client's temporary objects.</summary>
    internal void LoadSchema()
    {
        Cache.Clear();
        SchemaObject[] objects = IsPrivate
            ? [.. Names.Objects, .. SchemaObject.ReadTemporary(Connection)]
            : SchemaObject.ReadAll(Connection);
        var costs = new SchemaCosts(objects, isExact: true, isBounded: true);
        (_known.Costs, _known.Names) = (costs, new SchemaNames(Connection, objects, costs));
        Hooks.Authorizer.ViewsOfOwn = Names.ViewsOfOwn;
    }

    /// <summary>
    /// Reads a row from each FTS5 index to refresh the connection's cached index state. Newer SQLite versions (observed
    /// with 3.53) check an index against that cache, and report corruption if another connection has written since.
    /// </summary>
    /// <remarks>
    /// An FTS5 index caches the statement that reads its content and reuses that statement for later queries. So the
    /// statement must be prepared under the same authorization as a client's.
    /// </remarks>
    internal void ReadFullText()
    {
        List<string> indexes = TableShape.Column(
            Connection,
            "SELECT name FROM sqlite_master WHERE type='table' AND sql LIKE 'CREATE VIRTUAL%fts5%'"
        );
        Hooks.Authorizer.BeginRun();
        foreach (string name in indexes)
        {
            try
            {
                Connection.Execute($"SELECT 1 FROM {TableShape.Quoted(name)} LIMIT 1");
            }
            catch (SqliteException)
            {
                // The integrity check itself reports the problem.
            }
        }

        Hooks.Authorizer.IsTrusted = true;
    }

    /// <summary>
    /// Sets the value of <c>last_insert_rowid()</c>, for clients that expect a single SQLite connection. Reads do not
    /// change the value.
    /// </summary>
    /// <param name="rowId">The new value; null to keep the current one.</param>
    internal unsafe void ShowLastRowId(long? rowId)
    {
        if (rowId is { } shown && shown != _shownRowId)
        {
            Connection.Library.SetLastInsertRowId(Connection.Handle, shown);
            _shownRowId = shown;
        }
    }

    internal void End()
    {
        ShowLastRowId(0);
        Hooks.End();
        (Hooks.Authorizer.Rights, Connection.KeepsViewsApart) = (null, false);
        Cache.Select(null);
        if (!Connection.IsAutocommit)
        {
            _end.Run();
        }

        Pin?.Release();
        _isReading = false;
    }

    /// <summary>Frees what a large query has left behind, so that idle readers don't use up the budget.</summary>
    internal void ReleaseMemory()
    {
        Binder.Clear();
        Answer.ReleaseBuffer(_keptAnswerBytes);
        Measure.ReleaseMemory();
        if (MemoryScope.Current is { MustReleaseCaches: true })
        {
            Cache.Clear();
            Connection.ReleasePages();
        }
    }

    /// <summary>Applies an account's permissions until <see cref="End"/>.</summary>
    internal void LimitTo(BytecodePermissionCheck rights)
    {
        // Connect virtual tables first. If a virtual table connected during a client's statement, the reads of its
        // shadow tables would be attributed to that statement.
        long schema = ReadSchemaVersion();
        if (schema != _connectedSchema)
        {
            WriterSession.Connect(
                Connection,
                TableShape.Column(
                    Connection,
                    "SELECT name FROM sqlite_master WHERE type='table' AND sql LIKE 'CREATE VIRTUAL%'"
                )
            );
            _connectedSchema = schema;
        }

        Hooks.Authorizer.Rights = rights;
        Cache.Select(rights);
    }

    /// <inheritdoc cref="WriterSession.Forbid"/>
    internal void Forbid(ClientFunctions? functions) =>
        Hooks.Authorizer.ClientFunctions = Cache.ClientFunctions = functions;

    private LogIndex ReadApplied()
    {
        _applied ??= Connection.Prepare(AppliedSql!);
        ulong index = _applied.StepOrThrow() ? BinaryPrimitives.ReadUInt64LittleEndian(_applied.Bytes(0)) : 0;
        _applied.Reset();
        return new LogIndex(index);
    }

    private long ReadSchemaVersion()
    {
        long version = _schema.StepOrThrow() ? _schema.Integer(0) : -1;
        _schema.Reset();
        return version;
    }
}
