using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Leadership avoids nodes whose state machine has halted.</summary>
public sealed class HaltedLeaderTests
{
    private const string Poison = "poison";

    public static TheoryData<string, string> Departures()
    {
        var data = new TheoryData<string, string>();
        foreach (string how in (string[])["step down", "stop", "remove", "crash"])
        {
            // Among equals the lowest id is chosen, and ids are random.
            data.Add(how, "b");
            data.Add(how, "c");
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(Departures))]
    public void The_next_leader_is_the_node_that_can_apply_entries(string how, string halted) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, halted);
            GraftNode healthy = world.Nodes[halted == "b" ? "c" : "b"];
            Task<CancellationToken> haltedLeads = world.Nodes[halted].Group().LeadAsync(CancellationToken.None);
            Term before = (await healthy.Group().StatusAsync()).Term;

            await DepartAsync(world, how);
            await world.World.UntilAsync(() => healthy.Group().IsLeader, "the healthy node leads");

            Assert.False(haltedLeads.IsCompleted);
            Assert.Equal(before.Next, (await healthy.Group().StatusAsync()).Term);
            Assert.Equal("2:after", await MemoryCluster.WriteAsync(healthy, "after"));
        });

    [Fact]
    public void A_transfer_to_a_halted_node_is_refused_with_the_reason() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b");
            GraftNode halted = world.Nodes["b"];

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                halted.Group().TransferLeadershipAsync(halted.Id, default, CancellationToken.None)
            );

            string reason = $"{halted.Id} can't lead g1: its state machine has halted";
            Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
            Assert.Same(world.Nodes["a"], world.Leader);
        });

    [Fact]
    public void The_only_node_that_can_apply_entries_neither_steps_down_nor_is_removed() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b", "c");

            GraftException stepDown = await Assert.ThrowsAsync<RejectedException>(() =>
                DepartAsync(world, "step down")
            );
            GraftException removal = await Assert.ThrowsAsync<MembershipRefusedException>(() =>
                DepartAsync(world, "remove")
            );

            Assert.Contains("has halted", stepDown.Message, StringComparison.Ordinal);
            Assert.Contains("has halted", removal.Message, StringComparison.Ordinal);
            Assert.Equal("2:after", await MemoryCluster.WriteAsync(world.Nodes["a"], "after"));
        });

    [Fact]
    public void A_leader_whose_clock_is_ahead_does_not_hand_over_to_a_halted_node() =>
        MemoryCluster.Play(async world =>
        {
            var clocks = new List<SkewedTime>();
            world.Clock = time =>
            {
                clocks.Add(new SkewedTime(time, TimeSpan.Zero));
                return clocks[^1];
            };
            await StartAsync(world, "b", "c");
            Term before = (await world.Leader.Group().StatusAsync()).Term;

            clocks[0].Skew = TimeSpan.FromHours(1);
            for (int i = 0; i < 15; i++)
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            }

            Assert.Equal(before, (await world.Leader.Group().StatusAsync()).Term);
        });

    [Fact]
    public void A_halted_node_with_the_only_complete_log_wins_and_hands_over_at_once() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b");
            GraftNode healthy = world.Nodes["c"];
            world.Network.Cut("a", "c");
            await MemoryCluster.WriteAsync(world.Nodes["a"], "missed");
            world.Silence("a");
            TimeSpan crashed = world.World.Time.Elapsed;
            await world.World.UntilAsync(() => healthy.Group().Leader is null, "the leader is missed");

            string answer = await MemoryCluster.WriteAsync(healthy, "after");

            Assert.Equal("3:after", answer);
            Assert.True(healthy.Group().IsLeader);
            Assert.InRange(world.World.Time.Elapsed - crashed, TimeSpan.Zero, new NodeOptions().ElectionTimeout * 5);
        });

    [Fact]
    public void Leadership_does_not_circulate_quickly_when_all_nodes_have_halted() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            Term before = (await world.Leader.Group().StatusAsync()).Term;
            world.Machines.Values.ToList().ForEach(static machine => machine.Poison = Poison);

            await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(world.Leader, Poison));
            await world.World.DelayAsync(TimeSpan.FromSeconds(8));

            Assert.InRange((await world.Leader.Group().StatusAsync()).Term.Value - before.Value, 0UL, 3UL);
        });

    // Starts three nodes, of which "a" leads, and halts the named followers.
    private static async Task StartAsync(MemoryCluster world, params string[] halted)
    {
        await world.StartThreeAsync();
        Array.ForEach(halted, name => world.Machines[name].Poison = Poison);
        await MemoryCluster.WriteAsync(world.Nodes["a"], Poison);
        await world.World.DelayAsync(TimeSpan.FromMilliseconds(200));
        Assert.All(halted, name => Assert.NotNull(world.Nodes[name].Group().Halted));
    }

    private static async Task DepartAsync(MemoryCluster world, string how)
    {
        GraftNode leader = world.Nodes["a"];
        switch (how)
        {
            case "step down":
                await leader.Group().TransferLeadershipAsync(null, default, CancellationToken.None);
                break;
            case "stop":
                await world.StopAsync("a");
                break;
            case "remove":
                var removal = new MembersRequest(MembershipChange.None.Remove(leader.Id));
                await leader.Group().Roster.ChangeAsync(removal, TimeSpan.FromSeconds(10), CancellationToken.None);
                break;
            default:
                world.Silence("a");
                break;
        }
    }
}
