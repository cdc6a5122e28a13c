using System.Data.Common;
using Graft.Client;
using Graft.Data;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Concurrent read-modify-write transactions of a client that can reach only a follower.</summary>
public sealed class FollowerTransactionTests
{
    private const string Read = "SELECT Version + 1 FROM Customers";
    private const string Write = "UPDATE Customers SET Version = @version";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task All_commit_with_synchronous_and_asynchronous_ADO_NET_and_EF_Core()
    {
        await using GraftTestServer leader = await StartLeaderAsync();
        await using GraftTestServer follower = await JoinAsync(leader);
        string text = $"{follower.ConnectionString};Default Timeout=600";
        var seams = new ClientSeams
        {
            Network = new OneNodeNetwork(follower.Server.Address),
            Time = TimeProvider.System,
            Seed = 1,
        };
        await using var clusters = new ClusterSource(new GraftConnectionStringBuilder(text), seams: seams);
        await using var source = new GraftDataSource(text, clusters);
        DbContextOptions<Shop> options = new DbContextOptionsBuilder<Shop>().UseGraft(source).Options;
        Func<Task<long>>[] forms =
        [
            () => OnThreadAsync(() => Increment(source)),
            () => IncrementAsync(source),
            () => OnThreadAsync(() => Increment(options)),
            () => IncrementAsync(options),
        ];
        List<long> versions = [];

        foreach (Func<Task<long>> form in forms)
        {
            versions.AddRange(await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => DespiteOutageAsync(form))));
        }

        Assert.Equal(Enumerable.Range(1, 400).Select(static each => (long)each), versions.Order());
    }

    // Neither limit may be reached on a busy machine.
    private static async Task<GraftTestServer> StartLeaderAsync()
    {
        GraftTestServer leader = await GraftTestServer.StartAsync(
            new()
            {
                Sql = "CREATE TABLE Customers AS SELECT 1 AS Id, 'ann' AS Name, 0 AS Version",
                Configure = static options => options.DefaultTimeout = HangLimit.Duration,
            },
            Cancellation
        );
        SqliteDatabase database = leader.Server.Database;
        await database.SetClusterSettingAsync(ClusterSetting.WriteLock, TimeSpan.FromMinutes(1), default, Cancellation);
        await database.SetClusterSettingAsync(ClusterSetting.WriteTimeLimit, TimeSpan.Zero, default, Cancellation);
        return leader;
    }

    // The follower doesn't vote, so that there can be no election.
    private static Task<GraftTestServer> JoinAsync(GraftTestServer leader) =>
        GraftTestServer.StartAsync(
            new()
            {
                Configure = options =>
                {
                    (options.Found, options.JoinAs, options.DefaultTimeout) = (
                        false,
                        MemberKind.Learner,
                        HangLimit.Duration
                    );
                    options.Join.Add(leader.Server.Address);
                    options.ConfigureNode += static node => node.ElectionTimeout = TimeSpan.FromSeconds(30);
                },
            },
            Cancellation
        );

    // A busy machine can break a connection. No other failure is retried.
    private static async Task<long> DespiteOutageAsync(Func<Task<long>> increment)
    {
        try
        {
            return await increment();
        }
        catch (Exception failure) when (failure.ToString().Contains(" unreachable", StringComparison.Ordinal))
        {
            return await increment();
        }
    }

    private static Task<long> OnThreadAsync(Func<long> work) =>
        Task.Factory.StartNew(work, Cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static long Increment(GraftDataSource source)
    {
        using GraftConnection connection = source.OpenConnection();
        using DbTransaction transaction = connection.BeginTransaction();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = Read;
        long version = (long)command.ExecuteScalar()!;
        command.CommandText = Write;
        command.Parameters.AddWithValue("@version", version);
        command.ExecuteNonQuery();
        transaction.Commit();
        return version;
    }

    private static async Task<long> IncrementAsync(GraftDataSource source)
    {
        await using GraftConnection connection = await source.OpenConnectionAsync(Cancellation);
        await using DbTransaction transaction = await connection.BeginTransactionAsync(Cancellation);
        await using GraftCommand command = connection.CreateCommand();
        command.CommandText = Read;
        long version = (long)(await command.ExecuteScalarAsync(Cancellation))!;
        command.CommandText = Write;
        command.Parameters.AddWithValue("@version", version);
        await command.ExecuteNonQueryAsync(Cancellation);
        await transaction.CommitAsync(Cancellation);
        return version;
    }

    private static long Increment(DbContextOptions<Shop> options)
    {
        using var shop = new Shop(options);
        using IDbContextTransaction transaction = shop.Database.BeginTransaction();
        int version = ++shop.Customers.Single().Version;
        shop.SaveChanges();
        transaction.Commit();
        return version;
    }

    private static async Task<long> IncrementAsync(DbContextOptions<Shop> options)
    {
        await using var shop = new Shop(options);
        await using IDbContextTransaction transaction = await shop.Database.BeginTransactionAsync(Cancellation);
        int version = ++(await shop.Customers.SingleAsync(Cancellation)).Version;
        await shop.SaveChangesAsync(Cancellation);
        await transaction.CommitAsync(Cancellation);
        return version;
    }

    private sealed class OneNodeNetwork(NodeAddress reachable) : INetwork
    {
        private readonly SocketNetwork _sockets = new();

        public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
            address == reachable ? _sockets.ConnectAsync(address, cancellation) : throw new IOException("Blocked.");

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            throw new NotSupportedException();
    }
}
