using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>
/// The reference database: one ordinary connection to the same SQLite library, with built-in functions and no
/// authorizer. Only the clock and random numbers come from the entry, and Graft's documented limits apply.
/// </summary>
internal sealed class PlainDatabase : IDisposable
{
    private const string File = "/plain.db";

    // Resets changes() to zero. Graft's own tables exist here too, because they affect the order of sqlite_master.
    private const string Forget = "DELETE FROM _graft_row WHERE 0";

    private static readonly byte[][] FullTextBuilds =
    [
        [.. "INSERT INTO f0(f0) VALUES ('rebuild')"u8],
        [.. "INSERT INTO f1(f1) VALUES ('rebuild')"u8],
    ];

    private readonly ConnectionFactory _factory;
    private readonly StoppedClock _clock;
    private SqliteConnection _connection;
    private PlainChance _chance;
    private bool _hasStatistics;

    internal PlainDatabase(StoppedClock clock, byte[]? file = null)
    {
        _clock = clock;
        _factory = CreateFactory(clock, file);
        (_connection, _chance) = Open();
        _connection.Execute(WriterSession.OwnTables);
        if (file is not null)
        {
            // Nodes rebuild indexes that don't match their tables.
            _connection.TryPrepare("REINDEX"u8, keep: false, out SqliteStatement? builds, out _);
            builds?.Step();
            builds?.Dispose();
        }
    }

    /// <summary>The connection, for the simulator's own queries.</summary>
    internal SqliteConnection Connection => _connection;

    public void Dispose()
    {
        _connection.Dispose();
        _factory.Dispose();
    }

    /// <summary>Rebuilds all full-text indexes that can be rebuilt.</summary>
    internal void BuildIndexes()
    {
        foreach (byte[] build in FullTextBuilds)
        {
            _connection.TryPrepare(build, keep: false, out SqliteStatement? builds, out _);
            builds?.Step();
            builds?.Dispose();
        }
    }

    /// <summary>Runs a request that a state machine has run, and returns plain SQLite's results.</summary>
    /// <param name="request">The request. It must not have been rejected as a whole.</param>
    /// <param name="seed">The entry's random seed.</param>
    /// <param name="answered">The state machine's results. Statements that it rejected are skipped.</param>
    internal List<SqlResult> Run(SqlRequest request, ulong seed, IReadOnlyList<SqlResult> answered)
    {
        Begin(request, seed);
        if (SqlCommandCodec.ReadKind(SqlWire.Encode(request), out _) == SqlCommandKind.Vacuum)
        {
            _connection.Execute("VACUUM");
            return [new SqlChange(0, 0, 0)];
        }

        if (request.AllOrNothing)
        {
            _connection.Execute("BEGIN IMMEDIATE");
        }

        var run = new PlainRun(_connection, request, answered);
        run.RunAll();
        if (request.AllOrNothing && !_connection.IsAutocommit)
        {
            run.End();
        }

        return run.Results;
    }

    /// <summary>
    /// Runs a VACUUM request and returns the reason why it failed; null if it succeeded or the request isn't a VACUUM.
    /// </summary>
    internal string? WhyNotVacuum(SqlRequest request)
    {
        if (SqlCommandCodec.ReadKind(SqlWire.Encode(request), out _) != SqlCommandKind.Vacuum)
        {
            return null;
        }

        try
        {
            _connection.Execute("VACUUM");
            return null;
        }
        catch (SqliteException)
        {
            return SqliteMessages.WithoutVacuumSchema(_connection.Message);
        }
    }

    /// <summary>Runs the calls of an interactive transaction.</summary>
    /// <param name="calls">The calls.</param>
    /// <param name="seed">The transaction's random seed.</param>
    /// <param name="answered">The state machine's response to each call.</param>
    /// <param name="commits">Whether the transaction was committed.</param>
    internal List<SqlResult>[] RunOpen(
        IReadOnlyList<SqlRequest> calls,
        ulong seed,
        IReadOnlyList<SqlAnswer> answered,
        bool commits
    )
    {
        Begin(calls[0], seed);
        _connection.Execute("BEGIN IMMEDIATE");
        var results = new List<SqlResult>[answered.Count];
        (bool savesStatements, bool hasOtherRowId, bool hasStaleViolations) = (false, false, false);
        for (int i = 0; i < results.Length; i++)
        {
            _hasStatistics |= MentionsStatistics(calls[i]);
            var run = new PlainRun(_connection, calls[i], answered[i].Results, isOpen: true)
            {
                SavesStatements = savesStatements,
                HasOtherRowId = hasOtherRowId,
                HasStaleViolations = hasStaleViolations,
            };
            run.RunAll();
            hasStaleViolations = run.HasStaleViolations;
            (savesStatements, hasOtherRowId) = (run.SavesStatements, run.HasOtherRowId);
            results[i] = run.Results;
        }

        if (!_connection.IsAutocommit && commits)
        {
            using SqliteStatement commit = _connection.Prepare("COMMIT");
            int code = PlainRun.Commit(_connection, commit, hasStaleViolations);
            if (code != ResultCode.Done)
            {
                throw new SqliteException(code, _connection.Message);
            }
        }
        else if (!_connection.IsAutocommit)
        {
            _connection.Execute("ROLLBACK");
        }

        return results;
    }

    /// <summary>Runs a query that doesn't depend on random numbers, and rolls back any changes.</summary>
    /// <param name="request">The query.</param>
    /// <param name="answered">The state machine's results. Statements that it rejected are skipped.</param>
    internal List<SqlResult> Ask(SqlRequest request, IReadOnlyList<SqlResult> answered)
    {
        Begin(request, 0);
        _connection.Execute("BEGIN");
        var run = new PlainRun(_connection, request with { AllOrNothing = false }, answered) { IsQuery = true };
        run.RunAll();
        if (!_connection.IsAutocommit)
        {
            _connection.Execute("ROLLBACK");
        }

        return run.Results;
    }

    /// <summary>Computes the digest that nodes use to compare their states.</summary>
    internal UInt128 Digest() => Digest(_factory, _clock);

    /// <summary>Returns the digest of a database file's schema and rows.</summary>
    internal static UInt128 DigestOf(byte[] file)
    {
        var clock = new StoppedClock();
        using ConnectionFactory factory = CreateFactory(clock, file);
        return Digest(factory, clock);
    }

    private static UInt128 Digest(ConnectionFactory factory, StoppedClock clock)
    {
        var reader = new Reader(
            factory.OpenReader(File),
            factory.OpenFunctions(entryClock: false),
            factory.Rules,
            clock,
            inline: true
        );
        reader.Begin();
        using var digest = new LogicalDigest(reader, clock, long.MaxValue);
        return Finished.Call(digest.ComputeAsync(CancellationToken.None));
    }

    private static ConnectionFactory CreateFactory(StoppedClock clock, byte[]? file)
    {
        var disk = new MemoryDisk();
        if (file is not null)
        {
            using IDiskFile copy = disk.Open(File[1..], DiskAccess.Create);
            copy.Write(file, 0);
        }

        SqliteLibrary library = SqliteLibrary.Load(null);
        return new ConnectionFactory(
            new Engine(library, foreignKeys: true, RuleSets.Newest),
            "/",
            new DiskVfs(library, disk, clock)
        );
    }

    private void Begin(SqlRequest request, ulong seed)
    {
        // Reopen, because a connection caches statistics even after they were rolled back or deleted.
        if (_hasStatistics)
        {
            _connection.Dispose();
            (_connection, _chance) = Open();
        }

        _hasStatistics |= MentionsStatistics(request);
        _factory.Writer.SetTime(_clock.GetUtcNow());
        _connection.Execute(Forget);
        _chance.Begin(seed);
    }

    private static bool MentionsStatistics(SqlRequest request) =>
        request.Statements.Any(static one =>
            one.Sql.Contains("ANALYZE", StringComparison.OrdinalIgnoreCase)
            || one.Sql.Contains("sqlite_stat", StringComparison.OrdinalIgnoreCase)
        );

    private (SqliteConnection Connection, PlainChance Chance) Open()
    {
        // Avoid the settings of a node's connections: PRAGMA case_sensitive_like, for example, replaces the
        // implementation of LIKE.
        SqliteConnection connection = _factory.OpenSuccessor(File);
        connection.Execute("PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; PRAGMA foreign_keys=ON");
        foreach ((int limit, int value) in FixedSettings.LimitsOf(_factory.Rules))
        {
            Limit(connection, limit, value);
        }

        return (connection, new PlainChance(connection));
    }

    private static unsafe void Limit(SqliteConnection connection, int limit, int value) =>
        connection.Library.Limit(connection.Handle, limit, value);
}
