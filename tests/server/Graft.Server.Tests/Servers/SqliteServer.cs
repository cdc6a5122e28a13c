using Graft.Network;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>A full server, started as an application would start it, with SQLite in its own directory.</summary>
internal sealed class SqliteServer : IAsyncDisposable
{
    private readonly string _directory;
    private readonly bool _ownsDirectory;

    private SqliteServer(GraftServer server, string directory, bool ownsDirectory)
    {
        (Server, _directory, _ownsDirectory) = (server, directory, ownsDirectory);
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false };
        Client = new HttpCaller(new Uri($"http://{server.Address}"), handler);
    }

    internal GraftServer Server { get; }

    internal HttpCaller Client { get; }

    /// <summary>Bootstraps a cluster, or joins an existing one.</summary>
    /// <param name="join">The server to join, or null to bootstrap.</param>
    /// <param name="directory">A data directory that is kept after disposal, or null for a temporary one.</param>
    /// <param name="configure">Sets further options.</param>
    /// <param name="time">The node's clock, or null for one that ignores stalls.</param>
    internal static async Task<SqliteServer> StartAsync(
        SqliteServer? join = null,
        string? directory = null,
        Action<ServerOptions>? configure = null,
        TimeProvider? time = null
    )
    {
        bool isAlone = join is null;
        string data = directory ?? Directory.CreateTempSubdirectory("graft-server-").FullName;
        var options = new ServerOptions
        {
            DataDirectory = data,
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = isAlone,
            ConfigureNode = node =>
            {
                (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20);

                // A bootstrapping node waits for this timeout once. A node that others will join must use
                // TestServer.BeCalm.
                node.ElectionTimeout = TimeSpan.FromMilliseconds(isAlone ? 50 : 500);
            },
        };
        if (join is not null)
        {
            options.Join.Add(join.Server.Address);
        }

        configure?.Invoke(options);
        return new SqliteServer(
            await GraftServer.StartAsync(
                options,
                new ServerParts { Time = time ?? SlowClock.WithoutStalls },
                TestContext.Current.CancellationToken
            ),
            data,
            directory is null
        );
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await Server.DisposeAsync();
        if (_ownsDirectory)
        {
            Directory.Delete(_directory, recursive: true);
        }
    }
}
