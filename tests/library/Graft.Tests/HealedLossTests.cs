using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// A node with a corrupt log recovers everything from its leader. Its disk must then no longer record the loss, even if
/// there are no further writes.
/// </summary>
public sealed class HealedLossTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repaired_node_votes_after_power_loss(bool isWrittenAfterHealing) =>
        MemoryCluster.Play(async world =>
        {
            (string damaged, string sound, string leader) = await StartAsync(world);
            await LoseLogAsync(world, damaged, leader);
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));
            Assert.DoesNotContain(
                "lost",
                string.Join(' ', (await world.Nodes[damaged].StatusAsync()).Explain()),
                StringComparison.OrdinalIgnoreCase
            );
            if (isWrittenAfterHealing)
            {
                await MemoryCluster.WriteAsync(world.Leader, "one more");
                await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            }

            await CutPowerAsync(world);
            await world.StartAsync(damaged);
            await world.StartAsync(sound);

            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                "one of the two leads"
            );
        });

    [Fact]
    public void A_repaired_node_is_eligible_for_recovery_at_once() =>
        MemoryCluster.Play(async world =>
        {
            (string damaged, _, string leader) = await StartAsync(world);
            await LoseLogAsync(world, damaged, leader);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            Assert.Null(WhyUnfit(world, damaged));
        });

    // The leader does not change, there are no writes, and the node has all entries.
    [Fact]
    public void An_unrecorded_repair_is_recorded_at_the_next_start() =>
        MemoryCluster.Play(async world =>
        {
            (string damaged, _, string leader) = await StartAsync(world);
            await LoseLogAsync(world, damaged, leader);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.StopAsync(damaged);
            NoteLoss(world.Disks[damaged], world.Nodes[leader].Cluster);
            Assert.NotNull(WhyUnfit(world, damaged));

            await world.StartAsync(damaged, leader);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.True(world.Nodes[leader].Group().IsLeader);
            Assert.Null(WhyUnfit(world, damaged));
        });

    // The node was demoted to a learner after it joined, so its options do not reflect its role.
    [Fact]
    public void A_node_without_its_log_starts_though_its_seed_is_gone() =>
        MemoryCluster.Play(async world =>
        {
            (string damaged, _, string leader) = await StartAsync(world);
            await world.StartAsync("gone", leader);
            NodeId gone = world.Nodes["gone"].Id;
            Roster roster = world.Nodes[leader].Group().Roster;
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Demote(world.Nodes[damaged].Id)));
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone)));
            await world.StopAsync("gone");

            await LoseLogAsync(world, damaged, "gone");

            Assert.Equal(NodeOrigin.Joined, world.Nodes[damaged].Origin);
        });

    private static async Task<(string Damaged, string Sound, string Leader)> StartAsync(MemoryCluster world)
    {
        await world.StartThreeAsync();
        for (int i = 0; i < 5; i++)
        {
            await MemoryCluster.WriteAsync(world.Leader, $"c{i}");
        }

        string[] followers =
        [
            .. world.Nodes.Where(static pair => !pair.Value.Group().IsLeader).Select(static pair => pair.Key),
        ];
        return (followers[0], followers[1], world.Nodes.Keys.Single(name => !followers.Contains(name)));
    }

    // Returns as soon as the node has reapplied all entries.
    private static async Task LoseLogAsync(MemoryCluster world, string damaged, string leader)
    {
        await world.StopAsync(damaged);
        foreach (string file in world.Disks[damaged].ListFiles("log"))
        {
            world.Disks[damaged].Delete($"log/{file}");
        }

        await world.StartAsync(damaged, leader);
        await world.World.UntilAsync(() => world.Machines[damaged].Applied.Count == 5, "it has everything again");
    }

    // Simulates a process killed after the repair finished but before it was recorded.
    private static void NoteLoss(MemoryDisk disk, ClusterId cluster)
    {
        using WriteAheadLog log = WriteAheadLog.Open(
            disk,
            new LogOptions
            {
                Cluster = cluster,
                Node = LogTools.Describe(disk).Node!.Value,
                Holder = "a test",
                Salt = 0,
                SegmentBytes = 1 << 20,
            }
        );
        var write = new LogWrite();
        write.Begin(GraftNode.DefaultGroup);
        write.Lost = new LostEntries(null);
        log.MakeDurable(write);
        log.Close();
    }

    private static async Task CutPowerAsync(MemoryCluster world)
    {
        Dictionary<string, MemoryDisk> left = world.Disks.ToDictionary(
            static pair => pair.Key,
            static pair => MemoryCluster.CopyOf(pair.Value)
        );
        foreach (string name in world.Nodes.Keys.ToArray())
        {
            await world.StopAsync(name);
        }

        foreach ((string name, MemoryDisk disk) in left)
        {
            world.Disks[name] = disk;
        }
    }

    private static string? WhyUnfit(MemoryCluster world, string name) =>
        ClusterRecovery
            .Inspect(MemoryCluster.CopyOf(world.Disks[name]))
            .Single(static state => state.Group == GraftNode.DefaultGroup)
            .WhyNot;
}
