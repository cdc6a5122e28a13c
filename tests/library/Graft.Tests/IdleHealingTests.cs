using Graft.Consensus;

namespace Graft.Tests;

/// <summary>A node that restarts without its log recovers fully even if the cluster has no writes.</summary>
public sealed class IdleHealingTests
{
    // The node does not campaign and knows no peers, so it sends no messages.
    [Fact]
    public void A_quiesced_leader_repairs_a_wiped_bootstrap_node() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "c0");
            await LoseLogAsync(world, "a");
            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                "the others have a leader"
            );
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));

            await world.StartAsync("a");

            await world.World.UntilAsync(() => world.Machines["a"].Applied.Count == 1, "it has everything again");
        });

    [Theory]
    [InlineData(MemberKind.Voter)]
    [InlineData(MemberKind.Learner)]
    public void A_node_that_lost_its_log_keeps_its_role(MemberKind cameAs) =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            world.Configure = (_, options) => options.JoinAs = cameAs;
            GraftNode changed = await world.StartAsync("d", "a");
            await world
                .Leader.Group()
                .ChangeMembersAsync(
                    cameAs == MemberKind.Voter
                        ? MembershipChange.None.Demote(changed.Id)
                        : MembershipChange.None.Promote(changed.Id)
                );
            await MemoryCluster.WriteAsync(world.Leader, "c0");
            await LoseLogAsync(world, "d");
            TimeSpan began = world.World.Time.Elapsed;

            await world.StartAsync("d", "a");

            Assert.True(
                world.World.Time.Elapsed - began < TimeSpan.FromSeconds(30),
                $"{world.World.Time.Elapsed - began}"
            );
            await world.World.UntilAsync(() => world.Machines["d"].Applied.Count == 1, "it has everything again");
        });

    private static async Task LoseLogAsync(MemoryCluster world, string name)
    {
        await world.StopAsync(name);
        foreach (string file in world.Disks[name].ListFiles("log"))
        {
            world.Disks[name].Delete($"log/{file}");
        }
    }
}
