#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.

using static Graft.Sqlite.Tests.HostCluster;

namespace Graft.Sqlite.Tests;

/// <summary>Tests retries, extensions and statistics in a named database.</summary>
[Trait("Tier", "All")]
public sealed class NamedFeatureTests
{
    private const string Numbers = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100)";

    [Fact]
    public void A_retry_returns_a_large_temporary_table() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            SqliteDatabase shop = await cluster.CreateAsync("shop");
            var options = new WriteOptions
            {
                Session = await shop.Group.OpenSessionAsync(TimeSpan.FromHours(1)),
                Sequence = 1,
            };
            SqlRequest request = TestDatabase.Request(
                $"CREATE TEMP TABLE t AS {Numbers} SELECT zeroblob(15000) FROM n"
            ) with
            {
                Connection = ConnectionState.Initial,
            };

            await shop.ExecuteAsync(request, options);
            SqlWritten retried = await shop.ExecuteAsync(request, options);

            Assert.True(retried.Answer.Connection?.HasTemporary);
        });

    [Fact]
    public void Cached_results_stop_growing_between_two_prunes() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            SqliteDatabase shop = await cluster.CreateAsync("shop");
            await WriteAsync(shop, "CREATE TABLE t(a)");
            var options = new WriteOptions { Session = await shop.Group.OpenSessionAsync(TimeSpan.FromHours(1)) };
            byte[] command = SqlWire.Encode(
                TestDatabase.Request("INSERT INTO t VALUES (1) RETURNING zeroblob(250000)")
            );

            while (options.Sequence < 40)
            {
                options = options with { Sequence = options.Sequence + 1 };
                await shop.Group.WriteAsync(command, options);
            }

            UnknownOutcomeException retried = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await shop.Group.WriteAsync(command, options)
            );
            Assert.True(retried.IsAnswerLost);
        });

    [Fact]
    public void Extensions_and_statistics_apply_to_one_database() =>
        Play(static async cluster =>
        {
            const string HasStatistics = "SELECT count(*) FROM sqlite_master WHERE name='sqlite_stat1'";
            cluster.Options = static options => options with { Extensions = [ManagedExtensions.First] };
            await cluster.StartAsync("a");
            SqliteDatabase shop = await cluster.CreateAsync("shop");
            SqliteDatabase blog = await cluster.CreateAsync("blog");
            await WriteAsync(shop, $"CREATE TABLE t(a UNIQUE); {Numbers} INSERT INTO t SELECT i FROM n");
            await WriteAsync(blog, $"CREATE TABLE t(a UNIQUE); {Numbers} INSERT INTO t SELECT i FROM n");

            await shop.SetExtensionsAsync(["bucket@1"]);
            await shop.SetClusterSettingAsync(ClusterSetting.OptimizeInterval, TimeSpan.FromSeconds(10));
            await cluster.WaitAsync(seconds: 20);

            Assert.Null(await WriteAsync(shop, "CREATE TABLE u AS SELECT bucket(1)"));
            Assert.NotNull(await WriteAsync(blog, "CREATE TABLE u AS SELECT bucket(1)"));
            Assert.Equal(("1", "0"), (await ReadAsync(shop, HasStatistics), await ReadAsync(blog, HasStatistics)));
        });
}
