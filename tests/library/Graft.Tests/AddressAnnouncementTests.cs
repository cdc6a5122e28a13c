using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>A node that moves announces its address to each group independently.</summary>
public sealed class AddressAnnouncementTests
{
    [Fact]
    public void A_group_without_a_leader_does_not_delay_the_announcement_to_later_groups() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            GraftNode first = world.Nodes["a"];
            NodeId moved = world.Nodes["c"].Id;
            GraftGroup leaderless = await first.CreateGroupAsync(new GroupId(2), default, CancellationToken.None);
            GraftGroup later = await first.CreateGroupAsync(new GroupId(3), default, CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await leaderless.Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Demote(moved)));
            await world.StopAsync("c");
            await world.StopAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            world.Configure = static (_, options) => options.Listen = MemoryCluster.At("elsewhere");
            await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.Equal("elsewhere:4001", (await later.Roster.ListNowAsync()).Find(moved)?.Address);
        });

    [Theory]
    [InlineData("typo", false)]
    [InlineData("c", true)]
    public void No_node_can_be_restarted_while_a_member_advertises_a_wrong_address(string host, bool isRight) =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.StopAsync("c");

            world.Configure = (_, options) => options.Advertised = MemoryCluster.At(host);
            await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            HealthReport health = (await world.Leader.Health.SampleAsync()).Health;
            Assert.Equal(3, health.Up);
            Assert.Equal(!isRight, health.Fails(ConfigurationRules.Advertised));
            Assert.Equal(!isRight, health.ForRestart(world.Nodes["b"].Id).Any(static each => each.FailsCheck));
        });

    [Fact]
    public void An_idle_voter_that_cannot_connect_to_the_others_adds_no_fault_tolerance() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));
            await world.StopAsync("c");

            world.ChangeSeams = static (_, seams) => seams with { Network = new InboundOnly(seams.Network!) };
            Task starting = world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            HealthReport health = (await world.Leader.Health.SampleAsync()).Health;
            Assert.False(starting.IsFaulted);
            Assert.Equal((3, 0), (health.Up, health.CanLose));
            Assert.True(health.Fails(ConfigurationRules.OneWayLink));
            NodeId other = world.Nodes[world.Leader == world.Nodes["a"] ? "b" : "a"].Id;
            Assert.Contains(health.ForRestart(other), static each => each is { FailsCheck: true, Kind.Id: "restart" });
        });

    [Fact]
    public void The_nodes_that_cannot_connect_to_a_silent_voter_are_not_blamed() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.StopAsync("c");

            // The node still connects as c, but nothing listens at the address that it advertises.
            world.DialsAs = static host => host == "hidden" ? "c" : host;
            world.Configure = static (_, options) =>
                (options.Listen, options.Advertised) = (MemoryCluster.At("hidden"), MemoryCluster.At("typo"));
            _ = world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            HealthReport health = (await world.Leader.Health.SampleAsync()).Health;
            Assert.Equal(2, health.Up);
            Assert.False(health.Fails(ConfigurationRules.OneWayLink) || health.Fails(QuorumRules.Unwritable));
        });

    [Fact]
    public void Voters_with_different_election_timeouts_are_reported() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));
            Assert.Empty(await FindAsync());
            await world.StopAsync("c");

            world.Configure = static (_, options) => options.ElectionTimeout = TimeSpan.FromMinutes(1);
            await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.Contains("60000ms", Assert.Single(await FindAsync()).Reason, StringComparison.Ordinal);

            async Task<Condition[]> FindAsync() =>
                [
                    .. (await world.Leader.Health.SampleAsync()).Health.Conditions.Where(static each =>
                        each.Kind == SharedSettingRules.Differ
                    ),
                ];
        });

    private sealed class InboundOnly(INetwork network) : INetwork
    {
        public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
            throw new IOException("The firewall rejects the connection.");

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            network.ListenAsync(address, cancellation);
    }
}
