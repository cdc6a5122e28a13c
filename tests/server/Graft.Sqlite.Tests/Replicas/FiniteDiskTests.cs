using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that nodes reclaim disk space by themselves. Sizes are in units of the test cluster.</summary>
[Trait("Tier", "All")]
public sealed class FiniteDiskTests
{
    private static readonly CancellationToken None = CancellationToken.None;

    [Theory]
    [InlineData(ReplicationMode.Effects, 64, 1, 400, 400)]
    [InlineData(ReplicationMode.Effects, 64, 16, 400, 400)]
    [InlineData(ReplicationMode.Effects, 64, 64, 400, 400)]
    [InlineData(ReplicationMode.Effects, 64, 4, 4000, 400)]
    [InlineData(ReplicationMode.Effects, 64, 32, 4000, 400)]
    [InlineData(ReplicationMode.Effects, 256, 8, 1600, 0)]
    [InlineData(ReplicationMode.Statements, 64, 1, 400, 0)]
    public void No_update_is_rejected_on_disks_of_six_times_the_database(
        ReplicationMode mode,
        int database,
        int update,
        int leaderDisk,
        int followerDisk
    ) => FiniteDiskCluster.Play(mode, followerDisk == 0 ? [leaderDisk] : [leaderDisk, followerDisk], async cluster =>
        {
            await cluster.FillAsync(database);
            Term term = (await cluster.Database.Group.StatusAsync()).Term;

            await cluster.OverwriteAsync(database, update, totalUnits: 6 * database);

            Assert.Equal(term, (await cluster.Database.Group.StatusAsync()).Term);
        });

    [Fact]
    public void An_idle_group_gives_up_its_log_when_another_group_needs_the_space() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [500], static async cluster =>
        {
            await cluster.FillAsync(32);
            await cluster.OverwriteAsync(32, 4, totalUnits: 140);
            cluster.Group = new GroupId(7);
            await cluster.World.Nodes["a"].CreateGroupAsync(cluster.Group, cancellation: None);

            await cluster.FillAsync(80);

            await cluster.OverwriteAsync(80, 4, totalUnits: 200);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_gets_no_writes_reclaims_space_when_its_disk_fills_up(bool restarts) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [4000], async cluster =>
        {
            await cluster.FillAsync(32);
            await cluster.OverwriteAsync(32, 4, totalUnits: 140);
            await cluster.WaitAsync(20);
            long used = cluster.Disks["a"].UsedBytes;

            await (restarts ? cluster.World.StopAsync("a") : Task.CompletedTask);
            cluster.LeaveFree("a", 20);
            await (restarts ? cluster.World.StartAsync("a") : Task.CompletedTask);
            await cluster.WaitAsync(10);

            Assert.InRange(cluster.Disks["a"].UsedBytes, 0, used - (80 * FiniteDiskCluster.Unit));
            await cluster.WriteAsync("INSERT INTO other VALUES (1)");
        });

    [Fact]
    public void An_idle_transaction_is_ended_before_a_write_is_rejected() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], static async cluster =>
        {
            await cluster.FillAsync(16);
            await using SqlTransaction reader = await cluster.Database.BeginAsync(cancellation: None);
            await reader.ExecuteAsync(TestDatabase.Request("SELECT n FROM t WHERE id = 1"), None);

            for (int i = 0; i < 30; i++)
            {
                await cluster.WriteAsync("UPDATE t SET n = n + 1");

                // A query ends the deferred commit, which would otherwise store each page only once.
                await cluster.Database.QueryAsync(new SqlQuery([new SqlStatement("SELECT 1")]), cancellation: None);
            }

            await Assert.ThrowsAnyAsync<GraftException>(async () =>
                await reader.ExecuteAsync(TestDatabase.Request("SELECT sum(n) FROM t"), None)
            );
        });

    [Theory]
    [InlineData(2)]
    [InlineData(25)]
    [InlineData(85)]
    public void Growth_is_rejected_while_updates_and_deletions_can_still_continue(int insert) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], async cluster =>
        {
            await cluster.FillAsync(32);

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(async () =>
            {
                for (int added = 0; added < 400; added += insert)
                {
                    await cluster.WriteAsync(FiniteDiskCluster.Insert(insert));
                }
            });

            Assert.Equal(RejectReason.DiskFull, full.Reason);
            await cluster.OverwriteAsync(32, 4, totalUnits: 100);
            await cluster.WriteAsync("DELETE FROM t WHERE id <= 40");
            await cluster.WriteAsync(FiniteDiskCluster.Insert(8));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_database_that_cannot_grow_is_reported_as_a_full_disk_until_there_is_space(bool deletes) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], async cluster =>
        {
            await Assert.ThrowsAsync<RejectedException>(() => cluster.FillAsync(400));
            await cluster.WaitAsync(60);
            Assert.True((await cluster.Database.Group.StatusAsync()).Disk.IsFull);

            if (deletes)
            {
                await cluster.WriteAsync("DELETE FROM t WHERE id <= 40");
            }
            else
            {
                cluster.LeaveFree("a", 400);
            }

            await cluster.WaitAsync(1);
            Assert.False((await cluster.Database.Group.StatusAsync()).Disk.IsFull);
        });

    [Fact]
    public void A_leader_whose_database_cannot_grow_transfers_leadership() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400, 4000, 4000], static async cluster =>
        {
            await cluster.WaitAsync(10);
            await Assert.ThrowsAsync<RejectedException>(() => cluster.FillAsync(400));

            await cluster.WaitAsync(2);

            Assert.False(cluster.Database.Group.IsLeader);
            await cluster.WriteAsync(FiniteDiskCluster.Insert(4));
        });

    [Fact]
    public void Rejections_do_not_wait_for_a_fold_that_an_idle_transaction_blocks() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], static async cluster =>
        {
            await cluster.FillAsync(32);
            await using SqlTransaction reader = await cluster.Database.BeginAsync(cancellation: None);
            await reader.ExecuteAsync(TestDatabase.Request("SELECT n FROM t WHERE id = 1"), None);
            await cluster.OverwriteAsync(32, 4, totalUnits: 32);
            await cluster.Database.QueryAsync(new SqlQuery([new SqlStatement("SELECT 1")]), cancellation: None);
            Task limit = cluster.WaitAsync(3);

            await Assert.ThrowsAsync<RejectedException>(() => cluster.WriteAsync(FiniteDiskCluster.Insert(100)));

            Assert.False(limit.IsCompleted);
        });

    [Fact]
    public void A_disk_with_nothing_to_reclaim_causes_no_snapshots_and_recovers_once_space_is_added() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], static async cluster =>
        {
            await cluster.FillAsync(32);
            await cluster.OverwriteAsync(32, 4, totalUnits: 24);
            for (int i = 0; i < 3; i++)
            {
                // A snapshot fits, but the reserve doesn't.
                cluster.LeaveFree("a", 40);
                await cluster.WriteAsync("DELETE FROM other");
                await cluster.WaitAsync(10);
            }

            EntryId snapshot = (await cluster.Database.Group.StatusAsync()).LastSnapshot;

            for (int i = 0; i < 20; i++)
            {
                await Assert.ThrowsAsync<RejectedException>(() => cluster.WriteAsync("INSERT INTO other VALUES (1)"));
                await cluster.WriteAsync("DELETE FROM other");
                await cluster.WaitAsync(3);
            }

            Assert.Equal(snapshot, (await cluster.Database.Group.StatusAsync()).LastSnapshot);
            cluster.LeaveFree("a", 200);
            await cluster.WaitAsync(1);
            await cluster.WriteAsync("INSERT INTO other VALUES (1)");
        });
}
