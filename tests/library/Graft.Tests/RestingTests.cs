using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests quiescence of idle groups on full nodes.</summary>
public sealed class RestingTests
{
    [Fact]
    public void An_idle_cluster_quiesces_and_still_serves_requests() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "before");
            await UntilAtRestAsync(world);

            foreach (GraftNode node in world.Nodes.Values)
            {
                TimeSpan began = world.World.Time.Elapsed;
                await MemoryCluster.WriteAsync(node, "write");
                Assert.EndsWith("write", await MemoryCluster.ReadAsync(node), StringComparison.Ordinal);
                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
                await UntilAtRestAsync(world);
            }
        });

    [Fact]
    public void An_isolated_quiesced_leader_is_replaced_and_steps_down() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "before");
            await UntilAtRestAsync(world);
            string old = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            TimeSpan cut = world.World.Time.Elapsed;
            foreach (string other in world.Nodes.Keys.Where(name => name != old))
            {
                world.Network.Cut(old, other);
                world.Network.Cut(other, old);
            }

            await world.World.UntilAsync(
                () =>
                    world.Nodes.Any(pair => pair.Key != old && pair.Value.Group().IsLeader)
                    && world.Nodes[old].Group().View.Role != Role.Leader,
                "another leads"
            );
            Assert.InRange(world.World.Time.Elapsed - cut, TimeSpan.Zero, TimeSpan.FromSeconds(3));
            foreach (string other in world.Nodes.Keys.Where(name => name != old))
            {
                world.Network.Heal(old, other);
                world.Network.Heal(other, old);
            }

            await MemoryCluster.WriteAsync(world.Nodes[old], "after");
            await UntilAtRestAsync(world);
        });

    /// <summary>A broken connection does not mean that the peer has failed.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_quiesced_leader_survives_connection_resets(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                await world.StartThreeAsync();
                await MemoryCluster.WriteAsync(world.Leader, "before");
                await UntilAtRestAsync(world);
                await world.World.DelayAsync(TimeSpan.FromSeconds(5));
                string leader = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
                CancellationToken leading = world.Leader.Group().Leadership;
                string[] others = [.. world.Nodes.Keys.Where(name => name != leader)];

                foreach (string other in others)
                {
                    world.Network.Cut(leader, other);
                    world.Network.Reset(leader, other);
                }

                await world.World.DelayAsync(TimeSpan.FromMilliseconds(200));
                Array.ForEach(others, other => world.Network.Heal(leader, other));
                await world.World.DelayAsync(TimeSpan.FromSeconds(3));

                Assert.True(world.Nodes[leader].Group().IsLeader);
                Assert.False(leading.IsCancellationRequested);
            },
            seed
        );

    [Fact]
    public void A_group_quiesces_with_a_member_down_and_updates_it_later() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string gone = world.Nodes.First(pair => !pair.Value.Group().IsLeader).Key;
            await world.StopAsync(gone);
            await MemoryCluster.WriteAsync(world.Leader, "missed");
            await UntilAtRestAsync(world);

            await world.StartAsync(gone, "a");
            await world.World.UntilAsync(() => world.Machines[gone].Applied.Count == 1, "it is brought up");
            await UntilAtRestAsync(world);
        });

    private static async Task UntilAtRestAsync(MemoryCluster world)
    {
        for (int i = 0; i < 200; i++)
        {
            bool allRest = true;
            foreach (GraftNode node in world.Nodes.Values)
            {
                GroupStatus status = await node.Group().StatusAsync();
                allRest &= status.Raft!.IsResting;
            }

            if (allRest)
            {
                return;
            }

            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
        }

        Assert.Fail("Twenty seconds without work, and somebody doesn't rest.");
    }
}
