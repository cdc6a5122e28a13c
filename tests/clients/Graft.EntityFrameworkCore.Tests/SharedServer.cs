using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;
using Microsoft.EntityFrameworkCore;

[assembly: AssemblyFixture(typeof(Graft.EntityFrameworkCore.Tests.SharedServer))]

// The tests share the default database, and each one begins by emptying it.
[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>One server shared by all tests, which run sequentially.</summary>
public sealed class SharedServer : IAsyncLifetime
{
    private GraftTestServer? _server;

    public string ConnectionString => _server!.ConnectionString;

    public async ValueTask InitializeAsync() =>
        _server = await GraftTestServer.StartAsync(cancellation: TestContext.Current.CancellationToken);

    public ValueTask DisposeAsync() => _server!.DisposeAsync();

    /// <summary>Runs work with another value of the cluster's <c>write-lock</c> setting.</summary>
    internal async Task<T> WithWriteLockAsync<T>(TimeSpan limit, Func<Task<T>> work)
    {
        SqliteDatabase database = _server!.Server.Database;
        var options = new WriteOptions { Timeout = HangLimit.Duration };
        TimeSpan before = database.GetClusterSetting(ClusterSetting.WriteLock);
        await database.SetClusterSettingAsync(ClusterSetting.WriteLock, limit, options, CancellationToken.None);
        try
        {
            return await work();
        }
        finally
        {
            await database.SetClusterSettingAsync(ClusterSetting.WriteLock, before, options, CancellationToken.None);
        }
    }

    /// <summary>Empties the database, creates the shop's tables and returns a context.</summary>
    internal Shop CreateShop(Action<DbContextOptionsBuilder>? more = null)
    {
        Shop shop = OpenShop(more);
        shop.Database.EnsureDeleted();
        shop.Database.EnsureCreated();
        return shop;
    }

    /// <summary>Returns another context for the existing tables.</summary>
    internal Shop OpenShop(Action<DbContextOptionsBuilder>? more = null)
    {
        DbContextOptionsBuilder<Shop> options = new DbContextOptionsBuilder<Shop>().UseGraft(ConnectionString);
        more?.Invoke(options);
        return new Shop(options.Options);
    }
}
