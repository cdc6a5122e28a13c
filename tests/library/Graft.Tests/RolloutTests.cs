using Graft.Consensus;
using Graft.Storage;
using static Graft.Tests.PeersTests;

namespace Graft.Tests;

/// <summary>A tool that watches only readiness can start, restart and wipe nodes.</summary>
public sealed class RolloutTests
{
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly GroupId Second = new(2);

    [Fact]
    public void A_new_cluster_accepts_no_write_until_a_majority_of_its_peers_are_voters() =>
        MemoryCluster.Play(async world =>
        {
            string[] five = [.. Three, "d", "e"];
            UsePeers(world, five);
            world.Around = static (name, machine) => name is "a" or "b" ? machine : throw new IOException("Crashed.");
            Task<GraftNode>[] starts = [.. five.Select(name => world.StartAsync(name))];
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.DoesNotContain(starts, static start => start.IsCompletedSuccessfully);
            MemoryDisk forming = MemoryCluster.CopyOf(world.Disks["a"]);

            world.Around = static (_, machine) => machine;
            await world.StartAsync("c");
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(await starts[0], "x"));
            await starts[1];
            await ContextTasks.WhenAllAsync(Three.Select(world.StopAsync));

            // The requirement is stored, and only ForceNew lifts it.
            (world.Disks["a"], world.Configure) = (forming, static (_, options) => options.ForceNew = false);
            GraftNode alone = await world.StartAsync("a");
            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                MemoryCluster.WriteAsync(alone, "y")
            );
            Assert.Contains("3 of the 5 expected nodes", refused.Message, StringComparison.Ordinal);
            await Assert.ThrowsAsync<RejectedException>(async () =>
                await alone.Group().OpenSessionAsync(TimeSpan.FromHours(1))
            );
            Assert.False((await alone.StatusAsync()).IsReady);
            await world.StopAsync("a");
            world.Configure = null;
            Assert.Equal("1:z", await MemoryCluster.WriteAsync(await world.StartAsync("a"), "z"));
        });

    [Fact]
    public void A_group_that_only_the_first_node_hosts_does_not_block_its_start() =>
        MemoryCluster.Play(async world =>
        {
            UsePeers(world, Three);
            world.Others = static (name, _) => name == "a" ? new TestMachine() : null;
            world.Configure += static (name, options) =>
            {
                if (name == "a")
                {
                    options.Groups.Add(Second);
                }
            };

            GraftNode first = (await StartAllAsync(world, Three))[0];
            await UntilReadyAsync(world);

            Assert.Equal(NodeOrigin.Founded, first.Origin);
            await first.Group(Second).WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
        });

    [Fact]
    public void A_cluster_that_has_formed_can_shrink() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode[] nodes = await StartPeersAsync(world);

            await nodes[1].LeaveAsync(TimeSpan.FromSeconds(10));
            await nodes[2].LeaveAsync(TimeSpan.FromSeconds(10));
            await world.StopAsync("a");

            Assert.Equal("2:x", await MemoryCluster.WriteAsync(await world.StartAsync("a"), "x"));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(MemberKind.Voter)]
    [InlineData(MemberKind.Witness)]
    public void Wiped_peers_replace_their_predecessors_in_every_group(MemberKind third) =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world, third);

            foreach (string name in Three)
            {
                await WipeAsync(world, name);
                GraftNode node = await world.StartAsync(name);
                await UntilReadyAsync(world);
                AssertMembers(world, node, voters: 3);
            }

            Assert.Equal("kept", await MemoryCluster.ReadAsync(world.Nodes["a"]));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(MemberKind.Voter, 4)]
    [InlineData(MemberKind.Witness, 4)]
    [InlineData(MemberKind.Learner, 3)]
    public void A_wiped_node_with_Join_replaces_its_predecessor(MemberKind kind, int voters) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            world.Configure = (_, options) => options.JoinAs = kind;
            await world.StartAsync("d", "a");
            await world.Nodes["a"].CreateGroupAsync(Second, default, CancellationToken.None);

            await WipeAsync(world, "d");
            GraftNode node = await world.StartAsync("d", "a");
            await UntilReadyAsync(world);

            AssertMembers(world, node, voters);
        });

    [Fact]
    public void A_witness_that_restarts_with_Peers_joins_no_further_group() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            GraftNode first = await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await first.CreateGroupAsync(Second, default, CancellationToken.None);
            world.Configure = static (_, options) => options.JoinAs = MemberKind.Witness;
            await world.StartAsync("c", "a");
            await world.StopAsync("c");
            UsePeers(world, Three);
            world.Configure += static (_, options) => options.JoinAs = MemberKind.Witness;

            await world.StartAsync("c");
            await UntilReadyAsync(world);

            Assert.Equal(2, first.Group(Second).Members.Members.Length);
        });

    [Fact]
    public void A_live_member_whose_recorded_address_is_reused_stays() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode[] nodes = await StartPeersAsync(world);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            await nodes[0]
                .Group()
                .Roster.MoveAsync(nodes[2].Id, MemoryCluster.At("d"), default, CancellationToken.None);

            GraftNode added = await world.StartAsync("d");
            await UntilReadyAsync(world);

            AssertMembers(world, added, voters: 4);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(MemberKind.Voter, "Peers")]
    [InlineData(MemberKind.Witness, "Peers")]
    [InlineData(MemberKind.Voter, "name")]
    public void Nodes_that_return_at_new_addresses_replace_their_predecessors(MemberKind third, string evidence) =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world, third, hasNames: evidence == "name");

            foreach (string old in Three)
            {
                await world.StopAsync(old);
                string[] others = [.. world.Nodes.Keys];
                string[] listed = [.. others, $"{old}2"];
                UsePeers(world, evidence == "Peers" ? listed : []);
                world.Configure += (_, options) =>
                {
                    options.JoinAs = old == "c" ? third : MemberKind.Voter;
                    options.Name = evidence == "name" ? old : null;
                };
                GraftNode node = await world.StartAsync(listed[^1], evidence == "Peers" ? [] : others);
                await UntilReadyAsync(world);
                AssertMembers(world, node, voters: 3);
            }

            Assert.Equal("kept", await MemoryCluster.ReadAsync(world.Nodes["a2"]));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(MemberKind.Voter, "c", "c")]
    [InlineData(MemberKind.Witness, "c", "c")]
    [InlineData(MemberKind.Voter, "d", "d")]
    [InlineData(MemberKind.Witness, "d", "e")]
    public void A_node_finishes_the_replacement_that_its_predecessor_began(
        MemberKind kind,
        string first,
        string second
    ) =>
        MemoryCluster.Play(async world =>
        {
            NodeId lost = (await StartPeersAsync(world, kind))[2].Id;
            await ReplaceAsync("c", first, hostsSecond: false);
            Assert.True(world.Nodes["a"].Group(Second).Members.Contains(lost));

            GraftNode node = await ReplaceAsync(first, second, hostsSecond: true);

            AssertMembers(world, node, voters: 3);

            async Task<GraftNode> ReplaceAsync(string old, string name, bool hostsSecond)
            {
                await WipeAsync(world, old);
                UsePeers(world, "a", "b", name);
                world.Configure += (_, options) => options.JoinAs = kind;
                world.Others = (_, _) => hostsSecond ? new TestMachine() : null;
                GraftNode started = await world.StartAsync(name);
                await UntilReadyAsync(world);
                return started;
            }
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0)]
    [InlineData(50)]
    public void A_member_that_the_list_omits_stays_if_it_responds_within_a_minute(int downSeconds) =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world);
            await world.StopAsync("c");
            UsePeers(world, "a", "b", "d");

            Task<GraftNode> adding = world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(downSeconds));
            await world.StartAsync("c");
            GraftNode node = await adding;
            await UntilReadyAsync(world);

            AssertMembers(world, node, voters: 4);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_new_leader_gives_a_member_at_another_address_a_whole_minute() =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world);
            await world.StopAsync("c");
            UsePeers(world, "a", "b", "d");
            Task<GraftNode> adding = world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(50));

            GraftNode follower = world.Nodes[world.Nodes["a"].Group().IsLeader ? "b" : "a"];
            await follower.Group().TransferLeadershipAsync(follower.Id, cancellation: CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            await world.StartAsync("c");
            GraftNode node = await adding;
            await UntilReadyAsync(world);

            AssertMembers(world, node, voters: 4);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("a,b,c,d", true)] // The list has grown.
    [InlineData("a,b,c,d", true, "a")] // The node has the name of a running member.
    [InlineData("a,d", true)] // A list that omits a running member too.
    [InlineData("a,c,d", true)] // The node is listed instead of a running member.
    [InlineData("a,b,alias,d", true)] // The stopped member may be listed under another name.
    [InlineData("a,b,c", false)] // The seeds are unchanged.
    [InlineData("a", false)]
    [InlineData("a,b", false)] // Seeds that omit only the stopped member.
    [InlineData("a,b,d", false)] // The same seeds, and the node itself.
    public void A_node_that_may_be_an_additional_one_waits_for_a_stopped_member(
        string list,
        bool isPeers,
        string? name = null
    ) =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world, hasNames: name is not null);
            await world.StopAsync("c");
            UsePeers(world, isPeers ? list.Split(',') : []);
            world.Configure += (at, options) => options.Name = at == "d" ? name : null;

            GraftNode node = await world.StartAsync("d", isPeers ? [] : list.Split(','));
            UsePeers(world, Three);
            await world.World.DelayAsync(TimeSpan.FromSeconds(70));
            bool wasReady = (await node.StatusAsync()).IsReady;
            await world.StartAsync("c");
            await UntilReadyAsync(world);

            Assert.False(wasReady);
            AssertMembers(world, node, voters: 4);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_that_has_replaced_its_predecessor_is_ready_while_another_member_is_down() =>
        MemoryCluster.Play(async world =>
        {
            string[] five = [.. Three, "d", "e"];
            UsePeers(world, five);
            await StartAllAsync(world, five);
            await UntilReadyAsync(world);
            await world.StopAsync("e");
            await WipeAsync(world, "d");

            GraftNode node = await world.StartAsync("d");
            await UntilReadyAsync(world);

            Assert.Equal(5, node.Group().Members.Members.Length);
        });

    [Fact]
    public void A_node_that_joins_a_healthy_cluster_is_ready_when_its_start_completes() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();

            GraftNode node = await world.StartAsync("d", "a");

            Assert.Null(node.StartupPending);
        });

    [Fact]
    public void A_node_that_cannot_identify_a_lost_member_is_ready_only_once_that_member_is_removed() =>
        MemoryCluster.Play(async world =>
        {
            NodeId lost = (await StartPeersAsync(world))[2].Id;
            await world.StopAsync("c");

            GraftNode node = await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Contains(
                $"graft member remove {lost}",
                (await node.StatusAsync()).Explain(),
                StringComparison.Ordinal
            );
            foreach (GroupId id in (GroupId[])[GraftNode.DefaultGroup, Second])
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(5));
                Assert.False((await node.StatusAsync()).IsReady);
                await node.Group(id).Roster.ChangeNowAsync(new(MembershipChange.None.Remove(lost)));
            }

            await UntilReadyAsync(world);
        });

    [Fact]
    public void A_restart_does_not_end_the_wait_for_a_lost_member() =>
        MemoryCluster.Play(async world =>
        {
            NodeId lost = (await StartPeersAsync(world))[2].Id;
            await world.StopAsync("c");
            await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await world.StopAsync("d");

            GraftNode node = await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            Assert.Contains($"member remove {lost}", (await node.StatusAsync()).Explain(), StringComparison.Ordinal);
        });

    [Fact]
    public void A_restarted_node_is_ready_only_once_it_has_caught_up_in_every_group() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode[] nodes = await StartPeersAsync(world);
            await world.StopAsync("c");
            await nodes[0].Group(Second).WriteAsync("missed"u8.ToArray(), default, CancellationToken.None);
            var slow = new TaskCompletionSource();
            world.Others = (_, _) => new TestMachine { Gate = slow.Task };

            GraftNode node = await world.StartAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            bool isReadyEarly = (await node.StatusAsync()).IsReady;
            slow.SetResult();

            Assert.False(isReadyEarly);
            await UntilReadyAsync(world);
        });

    [Fact]
    public void A_crash_while_joining_does_not_end_the_wait_for_a_lost_member() =>
        MemoryCluster.Play(async world =>
        {
            NodeId lost = (await StartPeersAsync(world))[2].Id;
            await world.StopAsync("c");
            world.Around = static (_, _) => throw new IOException("Crashed.");
            await Assert.ThrowsAsync<IOException>(() => world.StartAsync("d"));
            world.Around = static (_, machine) => machine;

            GraftNode node = await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            Assert.Contains($"member remove {lost}", (await node.StatusAsync()).Explain(), StringComparison.Ordinal);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void A_member_whose_address_an_additional_node_takes_has_time_to_return(bool hasNames, bool returns) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = (name, options) => options.Name = hasNames ? name : null;
            await world.StartThreeAsync();
            await world.Nodes["a"].CreateGroupAsync(Second, default, CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            world.Disks["d"] = world.Disks["c"];
            await WipeAsync(world, "c");
            UsePeers(world, hasNames ? Three : [.. Three, "d"]);
            world.Configure += (name, options) => options.Name = hasNames && name == "c" ? "additional" : null;

            Task<GraftNode> adding = world.StartAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));
            GraftNode node = await (returns ? world.StartAsync("d") : adding);
            await adding;
            await UntilReadyAsync(world);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            AssertMembers(world, node, voters: returns ? 4 : 3);
        });

    [Fact]
    public void A_moved_node_can_be_wiped_as_soon_as_it_is_ready() =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world);
            await ContextTasks.WhenAllAsync(Three.Select(world.StopAsync));
            world.Disks["d"] = world.Disks["c"];
            UsePeers(world, "a", "b", "d");
            await StartAllAsync(world, "a", "b", "d");
            await UntilReadyAsync(world);

            await WipeAsync(world, "d");
            GraftNode node = await world.StartAsync("d");
            await UntilReadyAsync(world);

            AssertMembers(world, node, voters: 3);
        });

    [Fact]
    public void A_new_witness_skips_a_group_that_cannot_accept_it() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode[] nodes = await StartPeersAsync(world, MemberKind.Witness);
            await nodes[0].Group(Second).ChangeMembersAsync(MembershipChange.None.Remove(nodes[1].Id));
            UsePeers(world, [.. Three, "d"]);
            world.Configure += static (_, options) => options.JoinAs = MemberKind.Witness;

            GraftNode node = await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.True((await node.StatusAsync()).IsReady);
            Assert.False(nodes[0].Group(Second).Members.Contains(node.Id));
        });

    [Theory]
    [InlineData("b", MemberKind.Witness, "is not a witness")]
    [InlineData("c", MemberKind.Voter, "stores no data")]
    public void A_restart_in_another_role_logs_a_warning(string name, MemberKind kind, string warning) =>
        MemoryCluster.Play(async world =>
        {
            await StartPeersAsync(world, MemberKind.Witness);
            await world.StopAsync(name);
            var log = new TestLog();
            world.Configure += (_, options) => (options.JoinAs, options.Logger) = (kind, log);

            await world.StartAsync(name);
            await UntilReadyAsync(world);

            Assert.Contains(log.Lines, line => line.Text.Contains(warning, StringComparison.Ordinal));
        });

    internal static async Task<GraftNode[]> StartPeersAsync(
        MemoryCluster world,
        MemberKind third = MemberKind.Voter,
        bool hasNames = false
    )
    {
        UsePeers(world, Three);
        world.Others = static (_, _) => new TestMachine();
        world.Configure += (name, options) => options.JoinAs = name == "c" ? third : MemberKind.Voter;
        world.Configure += (name, options) => options.Name = hasNames ? name : null;
        GraftNode[] nodes = await StartAllAsync(world, Three);
        await nodes[0].CreateGroupAsync(Second, default, CancellationToken.None);
        await MemoryCluster.WriteAsync(nodes[0], "kept");
        await UntilReadyAsync(world);
        return nodes;
    }

    internal static async Task WipeAsync(MemoryCluster world, string name)
    {
        await world.StopAsync(name);
        world.Disks[name] = new MemoryDisk();
    }

    internal static async Task UntilReadyAsync(MemoryCluster world)
    {
        foreach (GraftNode node in world.Nodes.Values)
        {
            for (int polls = 0; await node.StatusAsync() is { IsReady: false } status; polls++)
            {
                Assert.True(polls < 3000, status.Explain());
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(10));
            }
        }
    }

    internal static void AssertMembers(MemoryCluster world, GraftNode node, int voters) =>
        Assert.All([node.Group().Members, node.Group(Second).Members], members =>
        {
            Assert.Equal(
                world.Nodes.Values.Select(static each => each.Id).Order(),
                members.Members.ToArray().Select(static each => each.Id)
            );
            Assert.Equal(voters, members.IncomingVoters.Length);
        });
}
