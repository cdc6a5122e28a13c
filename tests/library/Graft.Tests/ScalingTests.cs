using Graft.Consensus;
using static Graft.Tests.PeersTests;
using static Graft.Tests.RolloutTests;

namespace Graft.Tests;

/// <summary>A tool that watches only readiness can add and delete nodes, and roll out new groups.</summary>
[Trait("Tier", "All")]
public sealed class ScalingTests
{
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly GroupId Second = new(2);
    private static readonly GroupId Added = new(3);

    [Theory]
    [InlineData(MemberKind.Voter)]
    [InlineData(MemberKind.Witness)]
    public void A_new_node_gets_no_vote_beside_a_silent_voter(MemberKind kind) =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = (await StartPeersAsync(world))[0];
            await world.StopAsync("c");
            UsePeers(world, [.. Three, "d"]);
            world.Configure += (_, options) => options.JoinAs = kind;

            await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.Contains("promotion-waits", await ListConditionsAsync(first), StringComparison.Ordinal);
            await world.StopAsync("d");

            AssertVoters(first, 3);
            Assert.Equal("2:x", await MemoryCluster.WriteAsync(first, "x"));
        });

    [Fact]
    public void A_node_that_waits_for_a_silent_voter_can_replace_it() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            NodeId lost = world.Nodes["c"].Id;
            await world.StopAsync("c");
            GraftNode node = await world.StartAsync("d", "a");

            await node.Group().Roster.ReplaceAsync(lost, node.Id, cancellation: CancellationToken.None);

            Assert.True(world.Leader.Group().Members.IsVoter(node.Id));
            Assert.False(world.Leader.Group().Members.Contains(lost));
            await UntilReadyAsync(world);
        });

    [Fact]
    public void A_new_node_gets_no_vote_until_it_has_caught_up_in_every_group() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = (await StartPeersAsync(world))[0];
            await first.Group(Second).WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
            var slow = new TaskCompletionSource();
            world.Others = (_, _) => new TestMachine { Gate = slow.Task };
            UsePeers(world, [.. Three, "d"]);

            GraftNode node = await world.StartAsync("d");
            int voters = first.Group().Members.IncomingVoters.Length;
            slow.SetResult();
            await UntilReadyAsync(world);

            Assert.Equal(3, voters);
            AssertMembers(world, node, voters: 4);
        });

    [Fact]
    public void A_halted_new_node_gets_no_vote_and_is_removed_after_its_deletion() =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world);
            await RollOutAsync(world, [.. Three, "d"]);
            world.Around = static (name, machine) => name == "d" ? Throwing() : machine;

            await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            AssertVoters(world.Nodes["a"], 3);
            await world.StopAsync("d");
            await RollOutAsync(world, Three);
            await world.World.DelayAsync(TimeSpan.FromSeconds(65));

            AssertMembers(world, world.Nodes["a"], voters: 3);
        });

    [Fact]
    public void A_group_that_is_halted_everywhere_keeps_a_new_node_unready_only_if_it_has_lost_a_voter() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = (await StartPeersAsync(world))[0];
            world.Others = static (_, id) => id == Added ? Throwing() : new TestMachine();
            GraftGroup halted = await first.CreateGroupAsync(Added, default, CancellationToken.None);
            await Assert.ThrowsAnyAsync<GraftException>(async () =>
                await halted.WriteAsync("x"u8.ToArray(), default, CancellationToken.None)
            );
            UsePeers(world, [.. Three, "d"]);

            GraftNode node = await world.StartAsync("d");
            await UntilReadyAsync(world);
            AssertMembers(world, node, voters: 4);

            await WipeAsync(world, "c");
            GraftNode successor = await world.StartAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Contains("g3 has lost a voter", successor.StartupPending, StringComparison.Ordinal);
        });

    [Fact]
    public void A_voter_that_no_list_contains_stops_the_rollout_until_it_is_removed_after_a_minute() =>
        MemoryCluster.Play(async world =>
        {
            await ScaleUpAsync(world);
            await ContextTasks.WhenAllAsync(world.Nodes.Keys.ToArray().Select(world.StopAsync));
            UsePeers(world, Three);

            GraftNode[] nodes = await StartAllAsync(world, Three);
            await world.World.DelayAsync(TimeSpan.FromSeconds(50));

            AssertVoters(nodes[0], 4);
            Assert.Single(nodes, static node => node.StartupPending is null);
            Assert.Contains("unlisted-voter", await ListConditionsAsync(nodes[0]), StringComparison.Ordinal);
            await UntilReadyAsync(world);
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));
            AssertMembers(world, nodes[0], voters: 3);
            Assert.Equal(3, nodes[0].Runtime.Find(GraftNode.DefaultGroup)!.PeerNodes.Length);
        });

    [Theory]
    [InlineData("a,b,c,d", 0, true)]
    [InlineData("a,c,alias", 0, false)]
    [InlineData("a,b,c", 3, false)] // DNS.
    [InlineData("", 0, true)] // Join.
    public void A_silent_voter_stays_unless_every_list_certainly_omits_it(string list, int expected, bool isReady) =>
        MemoryCluster.Play(async world =>
        {
            await ScaleUpAsync(world);
            await RollOutAsync(world, Three);
            await world.StopAsync("c");
            await world.StopAsync("d");
            UsePeers(world, list.Split(',', StringSplitOptions.RemoveEmptyEntries));
            world.Configure += (_, options) => options.BootstrapExpect = expected;

            GraftNode node = await world.StartAsync("c", list.Length == 0 ? ["a", "b"] : []);
            await world.World.DelayAsync(TimeSpan.FromSeconds(70));

            AssertVoters(node, 4);
            Assert.Equal(isReady, (await node.StatusAsync()).IsReady);
        });

    [Fact]
    public void A_silent_voter_that_did_not_come_from_Peers_stays() =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world);
            UsePeers(world);
            await world.StartAsync("d", "a");
            await UntilReadyAsync(world);
            await RollOutAsync(world, [.. Three, "d"]);
            await RollOutAsync(world, Three);

            await world.StopAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(70));

            AssertVoters(world.Nodes["a"], 4);
        });

    [Fact]
    public void A_node_whose_list_omits_a_running_voter_becomes_ready() =>
        MemoryCluster.Play(async world =>
        {
            await ScaleUpAsync(world);
            await world.StopAsync("c");
            UsePeers(world, Three);

            GraftNode node = await world.StartAsync("c");
            await UntilReadyAsync(world);

            AssertMembers(world, node, voters: 4);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_declared_group_is_created_once_a_majority_hosts_it(bool wipes) =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world);
            world.Configure += static (_, options) => options.Groups.Add(Added);

            foreach (string name in Three)
            {
                await (wipes ? WipeAsync(world, name) : world.StopAsync(name));
                GraftNode node = await world.StartAsync(name);
                await UntilReadyAsync(world);
                Assert.Equal(name != "a", node.Runtime.ListKnownGroups().Contains(Added));
                if (name == "a")
                {
                    Assert.Contains("group-awaited", await ListConditionsAsync(node), StringComparison.Ordinal);
                    await Assert.ThrowsAsync<RejectedException>(() =>
                        node.CreateGroupAsync(Added, default, CancellationToken.None)
                    );
                }
            }

            await world.Nodes["c"].Group(Added).WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
        });

    private static TestMachine Throwing() =>
        new() { Gate = Task.FromException(new InvalidOperationException("A bug.")) };

    /// <summary>Restarts the first three nodes with a list, one at a time.</summary>
    internal static async Task RollOutAsync(MemoryCluster world, string[] list, string[]? names = null)
    {
        UsePeers(world, list);
        foreach (string name in names ?? Three)
        {
            await world.StopAsync(name);
            await world.StartAsync(name);
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));
        }
    }

    private static async Task ScaleUpAsync(MemoryCluster world)
    {
        await StartPeersAsync(world);
        UsePeers(world, [.. Three, "d"]);
        await world.StartAsync("d");
        await UntilReadyAsync(world);
        await RollOutAsync(world, [.. Three, "d"]);
    }

    internal static async Task<string> ListConditionsAsync(GraftNode node) =>
        string.Join(' ', (await node.Health.SampleAsync()).Problems.Select(static each => each.Condition.Id));

    internal static void AssertVoters(GraftNode node, int voters) =>
        Assert.All([node.Group(), node.Group(Second)], group =>
            Assert.Equal(voters, group.Members.IncomingVoters.Length)
        );
}
