using Graft.Server;

namespace Graft.Cli.Tests;

/// <summary>A connection to a database through one client protocol. Each method throws if its SQL fails.</summary>
internal abstract class ProtocolClient : IAsyncDisposable
{
    protected static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public abstract ValueTask DisposeAsync();

    internal static async Task<ProtocolClient> OpenAsync(
        Feature protocol,
        CombinedCluster cluster,
        GraftServer server,
        AuditedDatabase database
    )
    {
        // A node may not know a new database or account yet.
        Sqlite.HostedDatabase hosted = await cluster.FindAsync(database.Name, server);
        var target = new Target($"{server.Address}", database.Name, database.Token);
        return protocol switch
        {
            Feature.Http => new HttpApiClient(target),
            Feature.Libsql => new LibsqlHttpClient(target),
            Feature.LibsqlSocket => new LibsqlSocketClient(target),
            Feature.Driver => new DriverClient(target),
            Feature.Grpc => new GrpcClient(target),
            Feature.AdoNet => new AdoNetClient(target with { Address = cluster.Addresses }),
            Feature.Shell => new ShellClient(target with { Address = cluster.Addresses }),
            Feature.Embedded => new EmbeddedClient(hosted.Database),
            _ => throw new ArgumentOutOfRangeException(nameof(protocol)),
        };
    }

    /// <summary>Executes a statement, which may begin or end a transaction.</summary>
    internal abstract Task ExecuteAsync(string sql);

    /// <summary>Executes statements in one request.</summary>
    internal abstract Task ExecuteBatchAsync(IReadOnlyList<string> statements);

    /// <summary>Executes the statements that the client has only collected so far.</summary>
    internal virtual Task FlushAsync() => Task.CompletedTask;

    internal sealed record Target(string Address, string Database, string? Token);
}
