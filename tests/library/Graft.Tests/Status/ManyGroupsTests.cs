using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Tests the readiness, the health and the disk space of a node with named groups.</summary>
public sealed class ManyGroupsTests
{
    private static CancellationToken Token => CancellationToken.None;

    [Fact]
    public void A_named_group_without_a_quorum_fails_the_health_check_but_no_readiness_probe() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            GraftGroup group = await CreateAsync(world.Nodes["a"], 1);
            await group.Roster.ChangeAsync(
                new MembersRequest(MembershipChange.None.Demote(world.Nodes["b"].Id)),
                default,
                Token
            );
            await world.StopAsync("c");
            await world.StopAsync("b");

            GraftNode restarted = await world.StartAsync("b", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            Assert.Null(ServingRules.FindObstacle(await world.Nodes["a"].StatusAsync()));
            Assert.Null(ServingRules.FindObstacle(await restarted.StatusAsync()));
            HealthReport health = (await restarted.Health.SampleAsync()).Health;
            Condition found = Assert.Single(health.Conditions, static each => each.Kind == GroupRules.Leaderless);
            Assert.StartsWith("database d1: ", found.Reason, StringComparison.Ordinal);
        });

    [Fact]
    public void A_node_cannot_restart_while_a_named_group_needs_its_vote() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            await CreateAsync(world.Nodes["a"], 1);
            GraftGroup group = await CreateAsync(world.Nodes["a"], 2);
            Assert.Empty(await ListObstaclesAsync());

            world.Nodes["b"].Runtime.Find(group.Id)!.Abandon("The test stopped this replica.");
            await group.WriteAsync("x"u8.ToArray(), default, Token);

            Assert.Contains("writes would stop in database d2", await ListObstaclesAsync(), StringComparison.Ordinal);

            async Task<string> ListObstaclesAsync()
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(10));
                HealthReport health = (await world.Nodes["a"].Health.SampleAsync()).Health;
                return string.Concat(
                    from each in health.ForRestart(world.Nodes["c"].Id)
                    where each.FailsCheck
                    select each.Reason
                );
            }
        });

    [Fact]
    public void A_group_does_not_offer_the_space_that_another_has_promised() =>
        MemoryCluster.Play(async world =>
        {
            GroupActor group = (await StartAsync(world)).Runtime.Find(GraftNode.DefaultGroup)!;
            var other = new PromisedSpace(group.Governor.Ledger);
            long before = (await group.ReportSpaceAsync(default)).AvailableBytes;

            other.Set(admittedBytes: 1000, expectedBytes: 200);
            SpaceReport during = await group.ReportSpaceAsync(default);
            other.Close();

            Assert.Equal((before - 1200, true), (during.AvailableBytes, during.ExpectsSpace));
            Assert.Equal(before, (await group.ReportSpaceAsync(default)).AvailableBytes);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Many_short_logs_are_compacted_once_their_sum_is_too_long() =>
        MemoryCluster.Play(async world =>
        {
            const long Limit = 8 << 20;
            GraftNode node = await StartAsync(world);
            GraftGroup[] groups = await ContextTasks.WhenAllAsync(
                Enumerable.Range(1, 20).Select(i => CreateAsync(node, i))
            );
            for (int write = 0; write < 200; write++)
            {
                await groups[write % groups.Length].WriteAsync(new byte[80 << 10], default, Token);
            }

            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.True(node.Runtime.LogBytes > Limit);
            node.Runtime.Find(GraftNode.DefaultGroup)!.Governor.SharedLogBytesMax = Limit;
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.InRange(node.Runtime.LogBytes, 0, Limit);
        });

    private static Task<GraftNode> StartAsync(MemoryCluster world)
    {
        world.Others = static (_, _) => new TestMachine();
        world.ChangeSeams = static (_, seams) =>
            seams with
            {
                MeasureDisk = static () => new DiskCapacity(1L << 40, 1L << 41),
            };
        return world.StartAsync("a");
    }

    private static async Task<GraftGroup> CreateAsync(GraftNode node, int number)
    {
        GroupCreation created = await node.NamedGroups.CreateAsync(
            $"d{number}",
            new Guid(number, 0, 0, new byte[8]),
            default,
            default,
            Token
        );
        GraftGroup group = node.NamedGroups.FindGroup(created.Id)!;
        await group.WriteAsync("x"u8.ToArray(), default, Token);
        return group;
    }
}
