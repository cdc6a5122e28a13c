using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>A node that is unfit to lead hands leadership to another.</summary>
public sealed class DeferringTests
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    [Fact]
    public void A_clock_that_is_a_year_ahead_costs_leadership_and_never_reaches_the_log() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            world.Skews["b"] = Year;
            world.Configure = (name, options) => options.Logger = name == "b" ? log : null;
            await world.StartThreeAsync();
            // Nodes report their clocks in milliseconds.
            DateTimeOffset begun = world.World.Time.GetUtcNow() - TimeSpan.FromMilliseconds(2);
            GraftNode ahead = world.Nodes["b"];
            await LeadAsync(world, ahead);

            string written = await MemoryCluster.WriteAsync(ahead, "by a leader that is ahead");

            Assert.Equal("1:by a leader that is ahead", written);
            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(node => node != ahead && node.Group().IsLeader),
                "another leads"
            );
            await MemoryCluster.WriteAsync(ahead, "by another");
            DateTimeOffset now = world.World.Time.GetUtcNow();
            await world.World.UntilAsync(
                () => world.Machines.Values.All(static machine => machine.Places.Count == 2),
                "all have applied all"
            );
            Assert.All(world.Machines.Values, machine =>
                Assert.All(machine.Places, place => Assert.InRange(place.Time, begun, now))
            );
            Assert.Equal(1, log.Count(1214));
            GroupStatus status = await ahead.Group().StatusAsync();
            Assert.InRange(status.ClockExcess, Year - TimeSpan.FromSeconds(1), Year + TimeSpan.FromSeconds(1));
            Assert.Contains("Correct the clock", status.Explain(), StringComparison.Ordinal);
        });

    [Fact]
    public void A_leader_whose_clock_matches_the_majority_stays() =>
        MemoryCluster.Play(async world =>
        {
            world.Skews["c"] = -Year;
            await world.StartThreeAsync();
            GraftNode leader = world.Leader;
            await LeadAsync(world, world.Nodes["b"]);

            await MemoryCluster.WriteAsync(leader, "x");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.Same(world.Nodes["b"], world.Leader);
            Assert.Equal(TimeSpan.Zero, (await world.Nodes["b"].Group().StatusAsync()).ClockExcess);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void Nodes_with_fast_clocks_do_not_trade_leadership(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                (world.Skews["c"], world.Skews["d"]) = (Year, Year);
                await world.StartThreeAsync();
                await world.StartAsync("d", "a");
                await LeadAsync(world, world.Nodes["c"]);

                await world.World.UntilAsync(
                    () =>
                        !world.Nodes["c"].Group().IsLeader
                        && world.Nodes.Values.Any(static node => node.Group().IsLeader),
                    "another leads"
                );

                Assert.False(world.Nodes["d"].Group().IsLeader);
            },
            seed
        );

    // Both clocks are ahead of the witnesses', and a witness cannot lead.
    [Fact]
    [Trait("Tier", "All")]
    public void Of_two_fast_clocks_the_less_skewed_one_keeps_leading() =>
        MemoryCluster.Play(async world =>
        {
            (world.Skews["a"], world.Skews["b"]) = (Year, TimeSpan.FromHours(1));
            world.Configure = static (name, options) =>
                options.JoinAs = name is "v" or "w" ? MemberKind.Witness : MemberKind.Voter;
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await world.StartAsync("c", "a");
            await world.StartAsync("v", "a");
            await world.StartAsync("w", "a");
            await world
                .Leader.Group()
                .Roster.ChangeAsync(
                    new MembersRequest(MembershipChange.None.Remove(world.Nodes["c"].Id)),
                    TimeSpan.FromSeconds(10),
                    CancellationToken.None
                );
            await world.World.UntilAsync(() => world.Nodes["b"].Group().IsLeader, "the clock that is less ahead leads");
            Term begun = (await world.Nodes["b"].Group().StatusAsync()).Term;

            await world.World.DelayAsync(TimeSpan.FromMinutes(2));

            Assert.True(world.Nodes["b"].Group().IsLeader);
            Assert.Equal(begun, (await world.Nodes["b"].Group().StatusAsync()).Term);
        });

    [Fact]
    public void A_leader_with_a_fast_clock_stays_until_another_can_lead() =>
        MemoryCluster.Play(async world =>
        {
            world.Skews["a"] = Year;
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            world.Configure = static (_, options) => options.JoinAs = MemberKind.Learner;
            await world.StartAsync("c", "a");
            world.Network.Cut("a", "c");
            await LeadAsync(world, world.Nodes["a"]);
            world.Network.Cut("a", "b");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));

            // The leader still has b's last clock reading, but cannot transfer leadership to anyone.
            Task<string> write = MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            world.Network.Heal("a", "b");

            Assert.Equal("1:x", await write);
            await world.World.UntilAsync(() => world.Nodes["b"].Group().IsLeader, "b leads in the end");
        });

    [Fact]
    public void A_node_whose_state_machine_has_stopped_and_that_is_elected_hands_leadership_over() =>
        TestCluster.Play(nodes: 3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("before");
            TestNode halted = cluster.Nodes.Find(node => node != cluster.Leader)!;
            halted.Machine.Poison = "poison";
            await cluster.Leader.WriteAsync("poison");
            await cluster.UntilAsync(() => halted.Actor.View.Halted is not null);

            // A version 0.2.0 leader may choose the halted node.
            TransferResult result = await cluster.Leader.Actor.TransferAsync(
                halted.Id,
                TimeSpan.FromSeconds(5),
                isLeaving: true
            );
            await cluster.DelayAsync(50);

            Assert.Equal(TransferOutcome.Succeeded, result.Outcome);
            Assert.NotSame(halted, cluster.Leader);
            Assert.Equal("3:after", await cluster.Leader.WriteAsync("after"));
        });

    private static async Task LeadAsync(MemoryCluster world, GraftNode node)
    {
        if (!node.Group().IsLeader)
        {
            await node.Group().TransferLeadershipAsync(node.Id, default, CancellationToken.None);
        }

        await world.World.UntilAsync(() => world.Nodes.Values.All(each => each.Group().Leader == node.Id), "it leads");
    }
}
