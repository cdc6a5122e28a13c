using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Data.Tests;

/// <summary>Concurrent read-modify-write transactions all commit without a retry, as they do on a local file.</summary>
[Trait("Tier", "All")]
public sealed class ConcurrentTransactionTests
{
    private const string Schema = "CREATE TABLE t AS SELECT 0 AS n";
    private const string Read = "SELECT n FROM t";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Asynchronous_transactions_take_turns_in_a_new_cluster(bool reachesLeader) =>
        DataWorld.Play(async world =>
        {
            CancellationToken none = CancellationToken.None;
            world.FlushTime = TimeSpan.FromMilliseconds(5);
            if (!reachesLeader)
            {
                world.Silence("a");
            }

            GraftDataSource source = world.Connect("Default Timeout=600");
            await using GraftConnection first = await source.OpenConnectionAsync(none);
            await first.SendAsync(Schema, none);

            foreach (Task increment in Enumerable.Range(0, 100).Select(_ => IncrementAsync()).ToArray())
            {
                await increment;
            }

            Assert.Equal(100L, await first.FetchAsync(Read, none));

            async Task IncrementAsync()
            {
                await using GraftConnection connection = await source.OpenConnectionAsync(none);
                await using GraftTransaction transaction = await connection.BeginTransactionAsync(none);
                await connection.SendAsync($"UPDATE t SET n = {await connection.FetchAsync(Read, none)} + 1", none);
                await transaction.CommitAsync(none);
            }
        });

    [Fact]
    public async Task Synchronous_transactions_take_turns()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftTestServer server = await GraftTestServer.StartAsync(
            new() { Configure = static options => options.DefaultTimeout = HangLimit.Duration },
            cancellation
        );
        await server.Server.Database.SetClusterSettingAsync(
            ClusterSetting.WriteLock,
            ClusterSetting.WriteLock.Max,
            default,
            cancellation
        );
        await using GraftConnection first = Open();
        first.Run(Schema);

        await Task.WhenAll(
            Enumerable
                .Range(0, 100)
                .Select(_ =>
                    Task.Factory.StartNew(
                        Increment,
                        cancellation,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                )
        );

        Assert.Equal(100L, first.Ask(Read));

        GraftConnection Open()
        {
            var connection = new GraftConnection($"{server.ConnectionString};Default Timeout=600");
            connection.Open();
            return connection;
        }

        void Increment()
        {
            using GraftConnection connection = Open();
            using GraftTransaction transaction = connection.BeginTransaction();
            connection.Run($"UPDATE t SET n = {connection.Ask(Read)} + 1");
            transaction.Commit();
        }
    }
}
