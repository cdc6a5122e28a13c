using System.Text;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.TestServer;

/// <summary>
/// An in-process Graft server for tests: a single node with its own database, on a free local port. Requires neither a
/// cluster nor the <c>graft</c> command.
/// </summary>
/// <remarks>
/// <para>
/// Clients use a test server like any other server. Writes don't wait for the log to reach a disk: the log is in
/// memory, and the database is in a temporary directory that is deleted when the server is disposed. Don't use a test
/// server for data that you need later.
/// </para>
/// <para>Several test servers can run in one process. Thread-safe.</para>
/// </remarks>
/// <example>
/// <code>
/// await using GraftTestServer server = await GraftTestServer.StartAsync();
/// await using var connection = new GraftConnection(server.ConnectionString);
/// </code>
/// </example>
public sealed class GraftTestServer : IAsyncDisposable
{
    private static readonly TimeSpan LoadLifetime = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(5);

    private readonly string _folder;

    private GraftTestServer(GraftServer server, string folder) => (Server, _folder) = (server, folder);

    /// <summary>
    /// The connection string for <c>GraftConnection</c> and <c>UseGraft</c>, such as <c>Host=127.0.0.1:40123</c>.
    /// </summary>
    public string ConnectionString => $"Host={Server.Address}";

    /// <summary>
    /// The underlying server, which provides the address for other kinds of clients, the node and the database.
    /// </summary>
    public GraftServer Server { get; }

    /// <summary>Starts a server, which is ready for use when the task completes.</summary>
    /// <param name="options">The initial data and configuration. If omitted, the database is empty.</param>
    /// <param name="cancellation">Cancels startup.</param>
    /// <exception cref="InvalidOperationException">The initial database or SQL was rejected.</exception>
    /// <exception cref="DatabaseFileException">The initial file can't be read or isn't a SQLite database.</exception>
    public static Task<GraftTestServer> StartAsync(
        GraftTestServerOptions? options = null,
        CancellationToken cancellation = default
    )
    {
        // Run on the thread pool, so that a test can block its own thread until the server is ready.
        return Task.Run(() => StartCoreAsync(options ?? new GraftTestServerOptions(), cancellation), cancellation);
    }

    /// <summary>Creates an empty database, so that tests can share this server without sharing data.</summary>
    /// <param name="name">The database's name. A server has at most 1,000 named databases at a time.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The database's connection string.</returns>
    /// <exception cref="InvalidOperationException">The name is invalid or in use, or the limit is reached.</exception>
    public async Task<string> CreateDatabaseAsync(string name, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        CallerContext.Leave();
        await ChangeAsync(databases => databases.CreateAsync(name, null, Guid.Empty, ChangeTimeout, cancellation));
        return $"{ConnectionString};Database={name}";
    }

    /// <summary>Drops a named database.</summary>
    /// <param name="name">The database's name.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="InvalidOperationException">The database doesn't exist.</exception>
    public Task DropDatabaseAsync(string name, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        return ChangeAsync(databases => databases.DropAsync(name, force: false, ChangeTimeout, cancellation));
    }

    /// <summary>Stops the server and deletes its data.</summary>
    public ValueTask DisposeAsync() =>
        new(
            Task.Run(async () =>
            {
                try
                {
                    await Server.DisposeAsync();
                }
                finally
                {
                    Remove(_folder);
                }
            })
        );

    private async Task ChangeAsync(Func<DatabaseLifecycle, Task> change)
    {
        CallerContext.Leave();
        try
        {
            await change((Server.Databases ?? throw DatabaseException.NoSql()).Lifecycle);
        }
        catch (DatabaseException refused)
        {
            throw new InvalidOperationException(refused.Message, refused);
        }
    }

    private static async Task<GraftTestServer> StartCoreAsync(
        GraftTestServerOptions options,
        CancellationToken cancellation
    )
    {
        string folder = Directory.CreateTempSubdirectory("graft-test-").FullName;
        GraftServer? server = null;
        try
        {
            var serverOptions = new ServerOptions
            {
                DataDirectory = folder,
                Disk = new MemoryDisk(),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                DrainTimeout = TimeSpan.FromSeconds(1),
                ConfigureNode = static node =>
                {
                    // The node elects itself after this timeout. The other settings reduce the memory it allocates at
                    // startup.
                    node.ElectionTimeout = TimeSpan.FromMilliseconds(50);
                    (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20);
                },
            };
            options.Configure?.Invoke(serverOptions);
            server = await options.StartServer(serverOptions, cancellation);
            await FillAsync(server.Database, options, folder, cancellation);
            return new GraftTestServer(server, folder);
        }
        catch
        {
            await (server?.DisposeAsync() ?? default);
            Remove(folder);
            throw;
        }
    }

    private static async Task FillAsync(
        SqliteDatabase database,
        GraftTestServerOptions options,
        string folder,
        CancellationToken cancellation
    )
    {
        if (options.DatabaseFile is { } path)
        {
            // An application's latest writes may be in a WAL next to the database file. The copy includes them.
            string copy = Path.Combine(folder, "begin.db");
            using (DatabaseFile file = DatabaseFile.Open(path))
            {
                file.CopyTo(copy);
            }

            await using (FileStream source = File.OpenRead(copy))
            {
                ThrowIfFailed(await database.LoadAsync(source, LoadLifetime, null, cancellation), path);
            }

            File.Delete(copy);
        }

        if (!string.IsNullOrWhiteSpace(options.Sql))
        {
            using var text = new MemoryStream(Encoding.UTF8.GetBytes(options.Sql));
            ThrowIfFailed(
                await database.RunAsync(text, SqlRequest.StepBudgetMax, LoadLifetime, cancellation: cancellation),
                nameof(GraftTestServerOptions.Sql)
            );
        }
    }

    private static void ThrowIfFailed(SqlWritten written, string source)
    {
        if (written.Answer.FirstFailure is { } failure)
        {
            throw new InvalidOperationException(
                $"Failed to initialize the test server from {source}: {failure.Message}"
            );
        }
    }

    private static void Remove(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
