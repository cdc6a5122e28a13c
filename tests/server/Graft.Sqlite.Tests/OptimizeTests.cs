#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

[Trait("Tier", "All")]
public sealed class OptimizeTests
{
    private const string Create =
        "CREATE TABLE s(a, b); CREATE INDEX by_a ON s(a); CREATE INDEX by_b ON s(b); "
        + "CREATE TABLE tiny(a UNIQUE); INSERT INTO tiny VALUES (1); ";
    private const string Analyzed = "SELECT group_concat(DISTINCT tbl) FROM sqlite_stat1";
    private const string HasStatistics = "SELECT count(*) FROM sqlite_master WHERE name='sqlite_stat1'";
    private const string Plan = "EXPLAIN QUERY PLAN SELECT * FROM s WHERE a=1 AND b=1";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    [Fact]
    public void Plans_follow_the_data_once_the_setting_is_on_and_an_idle_database_gets_no_entries() =>
        Play(
            static async (world, at) =>
            {
                await at("a").SetChangeRetentionAsync(ChangeRetention.Default);
                await WriteAsync(at("a"), Create + Fill("i, 1", 100));
                byte[] optimize = [SqlFormat.Version, (byte)SqlCommandKind.Optimize];
                await at("a").Group.WriteAsync(optimize);
                Assert.Equal("0", await QueryAsync(at("c"), HasStatistics));

                await at("a").SetClusterSettingAsync(ClusterSetting.OptimizeInterval, Interval);
                await world.World.DelayAsync(Interval);
                Assert.Equal("'s'", await QueryAsync(at("c"), Analyzed));
                Assert.Contains("by_a", await QueryAsync(at("c"), Plan), StringComparison.Ordinal);

                await WriteAsync(at("a"), "DELETE FROM s; " + Fill("1, i", 5000));
                await DeposeAsync(at("a"));
                await world.World.DelayAsync(2 * Interval);
                Assert.Contains("by_b", await QueryAsync(at("c"), Plan), StringComparison.Ordinal);

                // The sample ends after 2,000 equal keys.
                Assert.EndsWith(
                    " 2001'",
                    await QueryAsync(at("c"), "SELECT stat FROM sqlite_stat1 WHERE idx='by_a'"),
                    StringComparison.Ordinal
                );
                QueryResult before = await at("c").Group.WaitAsync(ReadConsistency.Linearizable);
                await world.World.DelayAsync(3 * Interval);
                Assert.Equal(before.Applied, (await at("c").Group.WaitAsync(ReadConsistency.Linearizable)).Applied);
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_load_is_analyzed_without_waiting_for_the_interval(bool isScript) =>
        Play(
            async (world, at) =>
            {
                await at("a").SetClusterSettingAsync(ClusterSetting.OptimizeInterval, TimeSpan.FromDays(1));
                await world.World.DelayAsync(Interval);
                string sql = Create + Fill("uuid4(), uuid7()", 100);
                using var source = new MemoryStream(isScript ? System.Text.Encoding.UTF8.GetBytes(sql) : MakeFile(sql));

                await (isScript ? at("b").RunAsync(source, 1_000_000, Interval) : at("b").LoadAsync(source, Interval));
                await world.World.DelayAsync(Interval);

                Assert.Equal("'s'", await QueryAsync(at("c"), Analyzed));
            }
        );

    [Fact]
    public void A_short_script_that_a_follower_has_loaded_is_analyzed_too() =>
        Play(
            static async (world, at) =>
            {
                await at("a").SetClusterSettingAsync(ClusterSetting.OptimizeInterval, TimeSpan.FromDays(1));
                await world.World.DelayAsync(Interval);

                await WriteAsync(at("b"), Create + Fill("i, 1", 100));
                at("b").Machine.OnShortLoad();
                await world.World.DelayAsync(Interval);

                Assert.Equal("'s'", await QueryAsync(at("c"), Analyzed));
            }
        );

    [Fact]
    public void A_drained_table_keeps_its_statistics() =>
        Play(
            static async (world, at) =>
            {
                await WriteAsync(at("a"), Create + Fill("i, 1", 100) + "ANALYZE s; DELETE FROM s WHERE a>1");

                await at("a").SetClusterSettingAsync(ClusterSetting.OptimizeInterval, Interval);
                await world.World.DelayAsync(Interval);

                Assert.Equal("'100 1'", await QueryAsync(at("c"), "SELECT stat FROM sqlite_stat1 WHERE idx='by_a'"));
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_open_transaction_survives_an_update_and_keeps_its_lock(bool takesLock) =>
        Play(
            async (world, at) =>
            {
                await WriteAsync(at("a"), Create + Fill("i, 1", 100));
                await at("a").SetClusterSettingAsync(ClusterSetting.OptimizeInterval, Interval);
                SqlTransaction open = await at("a")
                    .BeginAsync(Locking with { TakesWriteLock = takesLock, IsOptimistic = !takesLock });
                await RunAsync(open, Add);

                await world.World.DelayAsync(3 * Limit);

                Assert.Equal(takesLock ? "0" : "1", await QueryAsync(at("c"), HasStatistics));
                Assert.False(StatusOf(at("a")).Holder is { HasWaiters: true });
                await open.CommitAsync();
                await world.World.DelayAsync(2 * Interval);
                Assert.Equal("1", await QueryAsync(at("c"), Read));
                Assert.Equal("'s'", await QueryAsync(at("c"), Analyzed));
            }
        );

    private static string Fill(string values, int rows) =>
        $"INSERT INTO s WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<{rows}) SELECT {values} FROM n;";

    private static byte[] MakeFile(string sql)
    {
        string path = TestDatabase.NewRoot();
        DatabaseFile.Make(path, sql);
        byte[] bytes = File.ReadAllBytes(path);
        File.Delete(path);
        return bytes;
    }
}
