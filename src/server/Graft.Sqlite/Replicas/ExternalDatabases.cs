using System.Collections.Concurrent;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Runs queries on databases that another program writes, with this node's SQLite library, accounts and limits.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Each query opens a new connection. The program may replace a file by an unrelated one with the same schema cookie,
/// and a reused connection would then read that file with the wrong schema.
/// </remarks>
/// <param name="services">The state machine's services.</param>
/// <param name="timeZone">Returns the cluster's time zone, or null if there is none.</param>
/// <param name="pin">Pins the newest state of a database. Returns null if the database doesn't exist.</param>
internal sealed class ExternalDatabases(
    ReplicaServices services,
    Func<SqlTimeZone?> timeZone,
    Func<string, IPinnedDatabase?> pin
)
{
    // A program that rotates its files uses ever new names.
    private const int NamesMax = 1024;
    private const int JournalMemoryBytes = 1 << 20;

    private readonly ConcurrentDictionary<string, QueryService> _queries = new(StringComparer.Ordinal);

    /// <summary>Returns the query service of a database.</summary>
    internal QueryService this[string name]
    {
        get
        {
            if (!_queries.ContainsKey(name) && _queries.Count >= NamesMax)
            {
                _queries.Clear();
            }

            return _queries.GetOrAdd(name, CreateService);
        }
    }

    /// <summary>Checks the structure of a database's newest state. Call on a <see cref="SqliteWorker"/>.</summary>
    /// <returns>
    /// The first corruption found. Null if there is none, if the database was deleted, or if this SQLite can't check
    /// it.
    /// </returns>
    /// <exception cref="DatabaseFileException">
    /// The database could not be read, or the check was interrupted.
    /// </exception>
    internal string? FindFault(string name, CancellationToken cancellationToken)
    {
        try
        {
            if (pin(name) is not { } database)
            {
                return null;
            }

            using var scope = MemoryScope.Enter(services.Memory);
            using var view = new PinnedView(database);
            using ConnectionFactory files = services.OpenFiles(services.EngineConfig.Current);
            using ConnectionFactory factory = Over(files, view);
            string? fault = ExternalFile.FindFault(() => factory.OpenToInspect(PageVfs.Path), out _, cancellationToken);
            view.ThrowIfFailed();
            return fault;
        }
        catch (Exception exception) when (exception is SqliteException or PageStoreException or ObjectDisposedException)
        {
            throw new DatabaseFileException(exception.Message, exception);
        }
    }

    private static ConnectionFactory Over(ConnectionFactory files, PinnedView view)
    {
        var scratch = new PageScratch(files, new TemporaryBudget(long.MaxValue, space: null));
        return files.Over(new PageVfs(files, view, () => new RollbackJournal(scratch, JournalMemoryBytes)));
    }

    private QueryService CreateService(string name) =>
        services.Queries.With(
            new ReaderPool(
                () => Open(name),
                services.Options.ReadersMax,
                services.Time,
                watches: !services.Options.Inline
            )
            {
                ReusesReaders = false,
                Memory = services.Memory,
            }
        );

    private Reader Open(string name)
    {
        var view = new PinnedView(Pin(name));
        try
        {
            Engine engine = services.EngineConfig.Current;

            // The connections keep both factories alive.
            using ConnectionFactory files = services.OpenFiles(engine);
            using ConnectionFactory factory = Over(files, view);
            SqliteConnection connection = factory.OpenReader(PageVfs.Path);
            if (engine.Rules.HasLocalTime && timeZone() is { } zone)
            {
                connection.TimeZone = zone;
            }

            return new Reader(
                connection,
                factory.OpenFunctions(entryClock: false),
                engine.Rules,
                services.Time,
                services.Options.Inline,
                view
            )
            {
                Times = files.Times,
            };
        }
        catch (SqliteException exception)
        {
            view.Dispose();
            view.ThrowIfFailed();
            throw new SqliteException(
                exception.Code,
                $"SQLite {services.EngineConfig.Current.Library.Version} can't read {name}: {exception.Message}",
                exception
            );
        }
    }

    private IPinnedDatabase Pin(string name)
    {
        try
        {
            return pin(name) ?? throw new SqliteException(ResultCode.CannotOpen, $"the database {name} was deleted");
        }
        catch (Exception exception) when (exception is PageStoreException or ObjectDisposedException)
        {
            throw StoredFile.Unreadable(exception);
        }
    }
}
