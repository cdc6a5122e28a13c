using System.Data.Common;
using Graft.Client;
using Graft.Data;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Storage;
using Graft.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Concurrent read-modify-write transactions of a client that can reach only a follower.</summary>
public sealed class FollowerTransactionTests : IDisposable
{
    private const string Schema = "CREATE TABLE Customers AS SELECT 1 AS Id, 'ann' AS Name, 0 AS Version";
    private const string Read = "SELECT Version + 1 FROM Customers";
    private const string Write = "UPDATE Customers SET Version = @version";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-follower-");
    private readonly SlowClock _clock = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "All")]
    public async Task All_commit_with_synchronous_and_asynchronous_ADO_NET_and_EF_Core()
    {
        await using GraftServer leader = await StartAsync(null);
        await using GraftServer follower = await StartAsync(leader);
        _clock.SetSlow(true);
        await leader.Database.ExecuteAsync(new SqlRequest([new SqlStatement(Schema)]), default, Cancellation);
        string text = $"Host={follower.Address};Default Timeout=600";
        var seams = new ClientSeams
        {
            Network = new OneNodeNetwork(follower.Address),
            Time = _clock,
            Seed = 1,
        };
        await using var clusters = new ClusterSource(new GraftConnectionStringBuilder(text), _clock, seams);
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
            versions.AddRange(await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => form())));
        }

        _clock.SetSlow(false);
        Assert.Equal(Enumerable.Range(1, 400).Select(static each => (long)each), versions.Order());
    }

    // The follower doesn't vote, so that there can be no election.
    private Task<GraftServer> StartAsync(GraftServer? leader)
    {
        var options = new ServerOptions
        {
            DataDirectory = _directory.CreateSubdirectory(leader is null ? "leader" : "follower").FullName,
            Disk = new MemoryDisk(),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = leader is null,
            DefaultTimeout = HangLimit.Duration,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        if (leader is not null)
        {
            options.JoinAs = MemberKind.Learner;
            options.Join.Add(leader.Address);
        }

        return GraftServer.StartAsync(options, new ServerParts { Time = _clock }, Cancellation);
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
