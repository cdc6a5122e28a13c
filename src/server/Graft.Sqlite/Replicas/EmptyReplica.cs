using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// The replica of a database that has applied no command yet, which the first command or snapshot replaces. It creates
/// no database file: each connection reads a private in-memory database that has only Graft's tables.
/// </summary>
internal sealed class EmptyReplica : IReplica
{
    private const string InMemory = ":memory:";

    private readonly ReplicaServices _services;
    private readonly ConnectionFactory _factory;
    private readonly NodeRowFile _rows;
    private ReaderPool? _readers;
    private bool _isClosed;

    internal EmptyReplica(ReplicaServices services)
    {
        _services = services;
        _factory = services.OpenFiles(services.EngineConfig.Engines.Own);
        _rows = new NodeRowFile(services.Files);
    }

    // The log holds commands until its first effects entry.
    public ReplicationMode Mode => ReplicationMode.Statements;

    public LogIndex Durable => _rows.Durable;

    public bool IsDiscarded => false;

    public long DatabaseBytes => 0;

    public long JournalBytes => 0;

    public ConnectionFactory? FactoryIfOpen => _factory;

    public DatabaseSettings? Settings => new DatabaseSettings(AgreedTimeZone: null, DropTableCascade: false);

    public TransactionSource? Transactions => null;

    /// <inheritdoc cref="NodeRowFile.Last"/>
    internal StateCommit LastCommit => _rows.Last;

    public IReadOnlyList<StateRow> Open()
    {
        _services.EngineConfig.Current = _services.EngineConfig.Engines.Own;

        // After a repair, this also forgets the accounts and the engine of the damaged database.
        using (SqliteConnection connection = OpenConnection())
        {
            _services.Accounts.Read(connection);
            _services.EngineConfig.Read(connection);
        }

        _services.ReplaceReaders(() => _readers = _services.NewReaderPool(OpenReader));
        return _rows.Load();
    }

    public async ValueTask CommitAsync(StateCommit commit) => await _services.Writer.RunAsync(() => _rows.Add(commit));

    public bool TryLeaveOpen() => false;

    public void Checkpoint() => _rows.Save();

    public void RollBack() { }

    public IStateImage Capture() => CaptureForBackup();

    public SqliteImage CaptureForBackup() => new(OpenReader(), _factory, _services.Files, Suspect);

    // Must equal the digest of an empty statement database, which an older member may have.
    public IStateDigest BeginDigest() =>
        new LogicalDigest(OpenReader(), _services.Time, _services.Options.DigestBytesPerSecond);

    public void Suspect(SqliteException failure) { }

    public void CheckIntegrity() { }

    public string[]? TakeRepair() => null;

    public void Retire()
    {
        Close();
        _services.Files.DeleteNodeRows();
    }

    public void Dispose()
    {
        _readers?.AbortAll();
        _readers?.Retire(next: null);
        Close();
    }

    /// <summary>Completes a commit with the unchanged rows, for a replica that has none of them.</summary>
    internal StateCommit WithStoredRows(StateCommit commit) => _rows.Merge(commit);

    /// <summary>Opens a read-only connection to an empty database. Thread-safe.</summary>
    internal SqliteConnection OpenConnection()
    {
        SqliteConnection connection = _factory.OpenReader(InMemory);
        try
        {
            connection.Execute($"PRAGMA query_only=OFF; {WriterSession.OwnTables} PRAGMA query_only=ON");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private Reader OpenReader() =>
        new(
            OpenConnection(),
            _factory.OpenFunctions(entryClock: false),
            _factory.Rules,
            _services.Time,
            _services.Options.Inline
        )
        {
            Times = _factory.Times,
        };

    private void Close()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            _factory.Dispose();
        }
    }
}
