namespace Graft.Data.Tests;

/// <summary>Reads under the lease that the leader publishes between its turns.</summary>
public sealed class LeaseReadTests
{
    private const string Read = "SELECT n FROM t";

    private static CancellationToken None => CancellationToken.None;

    [Fact]
    public void A_lease_read_takes_no_group_turn() =>
        DataWorld.Play(async world =>
        {
            await using GraftConnection connection = await world.Connect("Consistency=Lease").OpenConnectionAsync(None);
            await connection.SendAsync("CREATE TABLE t AS SELECT 7 AS n", None);
            await world.DelayAsync(10);
            GraftGroup leader = world.Nodes.Leader.Group();
            long turns = leader.Turns;

            object? value = await connection.FetchAsync(Read, None);

            Assert.Equal((7L, turns), (value, leader.Turns));
        });

    [Fact]
    public void Lease_reads_keep_the_group_from_quiescing() =>
        DataWorld.Play(async world =>
        {
            List<ReadConsistencyKind> levels = [];

            for (int i = 0; i < 20; i++)
            {
                await world.DelayAsync(300);
                levels.Add((await world.Nodes.Leader.Group().WaitAsync(ReadConsistency.Lease, default, None)).Level);
            }

            Assert.All(levels, static level => Assert.Equal(ReadConsistencyKind.Lease, level));
        });

    [Fact]
    public void A_transfer_revokes_the_published_lease_at_once() =>
        DataWorld.Play(async world =>
        {
            GraftGroup leader = world.Nodes.Leader.Group();
            await world.DelayAsync(100);
            world.Nodes.Network.Cut("a", "b");
            world.Nodes.Network.Cut("a", "c");
            QueryResult before = await leader.WaitAsync(ReadConsistency.Lease, default, None);

            Task<Exception?> transfer = Record
                .ExceptionAsync(async () => await leader.TransferLeadershipAsync(null, TimeSpan.FromSeconds(1), None))
                .AsTask();
            await world.DelayAsync(1);

            Assert.Equal(ReadConsistencyKind.Lease, before.Level);
            await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await leader.WaitAsync(ReadConsistency.Lease, TimeSpan.FromMilliseconds(50), None)
            );
            await transfer;
        });
}
