using System.Collections.Concurrent;
using Graft.TestServer;
using Microsoft.Data.Sqlite;

namespace Graft.Specification;

/// <summary>
/// A pool of test databases, each a server or a file. Returned databases are reused, and their next user empties them.
/// </summary>
internal static class Databases
{
    private static readonly ConcurrentBag<string> Free = [];
    private static readonly ConcurrentDictionary<string, Lazy<string>> Shared = [with(StringComparer.Ordinal)];
    private static readonly ConcurrentBag<GraftTestServer> Servers = [];
    private static readonly string Folder = Directory.CreateTempSubdirectory("specification-").FullName;

    /// <summary>Returns the connection string of a database for one test's exclusive use.</summary>
    internal static string Take() => Free.TryTake(out string free) ? free : Start();

    /// <summary>Returns the connection string of a named database that several test classes share.</summary>
    internal static string Take(string name) => Shared.GetOrAdd(name, static _ => new Lazy<string>(Take)).Value;

    internal static void GiveBack(string connectionString) => Free.Add(connectionString);

    internal static async Task StopAsync()
    {
        SqliteConnection.ClearAllPools();
        foreach (GraftTestServer server in Servers)
        {
            await server.DisposeAsync();
        }

        Directory.Delete(Folder, recursive: true);
    }

    private static string Start()
    {
        if (Provider.IsMicrosofts)
        {
            return $"Data Source={Path.Combine(Folder, Path.GetRandomFileName())}";
        }

#pragma warning disable VSTHRD002 // A store's constructor needs the connection.
        GraftTestServer server = GraftTestServer
            .StartAsync(cancellation: CancellationToken.None)
            .GetAwaiter()
            .GetResult();
#pragma warning restore VSTHRD002
        Servers.Add(server);
        return server.ConnectionString;
    }
}
