using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// A new node eventually has all its groups, even if its bootstrap or join is interrupted. Otherwise the reason is
/// reported promptly.
/// </summary>
public sealed class JoiningTests
{
    private static readonly GroupId Second = new(2);
    private static readonly GroupId Third = new(3);

    [Fact]
    public void A_node_asks_again_if_its_request_to_join_is_interrupted() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            world.Network.Cut("a", "b");
            world.Network.Cut("a", "c");
            Task<GraftNode> joining = world.StartAsync("d", "a");

            // The leader has the request, but can't commit anything.
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            world.Network.Reset("a", "d");
            await world.World.UntilAsync(
                () => world.Nodes["b"].Group().IsLeader || world.Nodes["c"].Group().IsLeader,
                "another node leads"
            );

            world.Network.Heal("a", "b");
            world.Network.Heal("a", "c");
            GraftNode joined = await joining;

            Assert.True(world.Leader.Group().Members.Contains(joined.Id));
        });

    [Fact]
    public void An_interrupted_bootstrap_completes_at_the_next_start() =>
        MemoryCluster.Play(async world =>
        {
            HaveGroups(world);
            world.Disks["a"] = new MemoryDisk();
            var seams = new NodeSeams
            {
                Disk = world.Disks["a"],
                Time = world.World.Time,
                Network = world.Network.At("a"),
                Seed = 1,
                Context = world.World,
            };
            NodeRuntime dying = NodeRuntime.Open(seams, new NodeIdentity(new ClusterId(7), new NodeId(1)), "a test");
            dying.Bootstrap(GraftNode.DefaultGroup);
            await dying.StopAsync();

            GraftNode founder = await world.StartAsync("a");

            await WriteEverywhereAsync(founder);
            Assert.Equal(NodeOrigin.Founded, founder.Origin);
            Assert.Equal(NodeOrigin.Joined, (await world.StartAsync("b", "a")).Origin);
        });

    [Fact]
    public void The_bootstrap_node_creates_groups_configured_later() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            await world.StopAsync("a");
            HaveGroups(world);

            GraftNode founder = await world.StartAsync("a");

            await WriteEverywhereAsync(founder);
            Assert.Equal(NodeOrigin.Known, founder.Origin);
        });

    [Fact]
    public void An_interrupted_join_resumes_at_the_next_start() =>
        MemoryCluster.Play(async world =>
        {
            HaveGroups(world, "a");
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await world.StopAsync("b");
            HaveGroups(world, "a", "b");

            GraftNode joined = await world.StartAsync("b", "a");

            await world.World.UntilAsync(
                () => joined.Group(Second).Members.IsVoter(joined.Id) && joined.Group(Third).Members.IsVoter(joined.Id),
                "it's a voter of all groups"
            );
            await WriteEverywhereAsync(joined);
        });

    // Once promoted, the node is needed for every quorum, and its next incarnation has a different address. Crashes at
    // each step around the promotion are tested separately.
    [Fact]
    [Trait("Tier", "All")]
    public void A_join_interrupted_by_a_crash_resumes_at_another_address()
    {
        int voterAt = 0;
        MemoryCluster.Play(async world =>
        {
            GraftNode founder = await world.StartAsync("a");
            Task<GraftNode> joining = world.StartAsync("b", "a");
            for (; founder.Group().Members.Quorum.Incoming.Voters < 2; voterAt++)
            {
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(1));
            }

            await joining;
        });

        for (int steps = 0; steps < 120; steps += 3)
        {
            MemoryCluster.Play(async world =>
            {
                await world.StartAsync("a");
                Task<GraftNode> first = world.StartAsync("b", "a");
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(voterAt - 1));
                for (int i = 0; i < steps; i++)
                {
                    await Task.Yield();
                }

                world.Disks["c"] = MemoryCluster.CopyOf(world.Disks["b"]);
                world.Network.Cut("a", "b");
                world.Network.Cut("c", "b");

                GraftNode second = await world.StartAsync("c", "a");

                Assert.Equal("1:x", await MemoryCluster.WriteAsync(second, "x"));
                await Task.WhenAny(first);
            });
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_nonexistent_group_does_not_block_startup() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await world.StopAsync("b");
            var log = new TestLog();
            HaveGroups(world, "b");
            world.Configure += (_, options) => options.Logger = log;

            GraftNode again = await world.StartAsync("b", "a");

            Assert.Equal("1:x", await MemoryCluster.WriteAsync(again, "x"));
            await world.World.DelayAsync(TimeSpan.FromMinutes(6));
            Assert.Equal(2, log.Lines.Count(static line => line.Id == 1216));
            Assert.False(again.Failed.IsCompleted);
        });

    [Fact]
    public void A_node_joins_all_groups_through_whatever_member_it_knows() =>
        MemoryCluster.Play(async world =>
        {
            HaveGroups(world);
            world.Configure += static (_, options) => options.JoinTimeout = TimeSpan.FromSeconds(20);
            await world.StartAsync("a");
            await world.StartAsync("b", "a");

            GraftNode joined = await world.StartAsync("c", "b");

            Assert.True(
                joined.Group(Second).Members.IsVoter(joined.Id) && joined.Group(Third).Members.IsVoter(joined.Id)
            );
        });

    [Theory]
    [InlineData(6.5)]
    [InlineData(60)]
    public void A_join_works_with_long_election_timeouts(double seconds) =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = (_, options) =>
                (options.ElectionTimeout, options.DefaultTimeout) = (
                    TimeSpan.FromSeconds(seconds),
                    TimeSpan.FromMinutes(5)
                );
            await world.StartAsync("a");

            GraftNode joined = await world.StartAsync("b", "a");
            await world.World.DelayAsync(TimeSpan.FromMinutes(5));

            Assert.Equal("1:x", await MemoryCluster.WriteAsync(joined, "x"));
        });

    [Fact]
    public void A_join_ends_when_the_node_fails_while_it_waits() =>
        MemoryCluster.Play(async world =>
        {
            HaveGroups(world, "b");
            var broken = new InvalidOperationException("The program can't make it.");
            GroupId wanted = new(9);
            world.Others = (name, group) =>
                group != wanted ? new TestMachine()
                : name == "b" ? throw broken
                : new TestMachine();
            world.Configure += (name, options) =>
            {
                if (name == "a")
                {
                    options.Groups.Add(wanted);
                }
            };
            GraftNode founder = await world.StartAsync("a");

            // The node waits because the groups it wants to join do not exist. Meanwhile it is added to a group whose
            // state machine it cannot create.
            Task<GraftNode> joining = world.StartAsync("b", "a");
            await world.World.UntilAsync(() => founder.Group().Members.Members.Length == 2, "it has joined the first");
            NodeId joiner = founder.Group().Members.Members.ToArray().Single(member => member.Id != founder.Id).Id;
            TimeSpan began = world.World.Time.Elapsed;
            await founder
                .Group(wanted)
                .Roster.ChangeNowAsync(
                    new MembersRequest(MembershipChange.None.AddLearner(joiner))
                    {
                        Addresses = [(joiner, MemoryCluster.At("b"))],
                    }
                );

            Assert.Same(broken, await Assert.ThrowsAnyAsync<Exception>(() => joining));
            Assert.True(
                world.World.Time.Elapsed - began < TimeSpan.FromSeconds(10),
                $"{world.World.Time.Elapsed - began}"
            );
        });

    [Fact]
    public void A_witness_logs_why_it_waits_for_more_voters() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            world.Configure = (name, options) =>
                (options.JoinAs, options.Logger) = name is "v" or "w"
                    ? (MemberKind.Witness, log)
                    : (MemberKind.Voter, null);
            await world.StartAsync("a");
            await world.StartAsync("v", "a");

            // With a second witness, the witnesses alone would form a quorum.
            Task<GraftNode> joining = world.StartAsync("w", "a");
            await world.World.UntilAsync(() => log.Count(1010) > 0, "it's told");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(1, log.Count(1010));
            Assert.False(joining.IsCompleted);
            await world.StartAsync("b", "a");
            GraftNode witness = await joining;
            Assert.True(world.Leader.Group().Members.Find(witness.Id) is { Role: MemberRole.Voter, IsWitness: true });
        });

    // A witness stores no payloads, and member addresses are in the payloads.
    [Fact]
    public void A_node_joins_through_a_witness_that_the_leader_has_connected_to() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (name, options) =>
                options.JoinAs = name == "w" ? MemberKind.Witness : MemberKind.Voter;
            await world.StartThreeAsync();
            await world.StartAsync("w", "a");
            await world
                .Nodes["a"]
                .Group()
                .TransferLeadershipAsync(world.Nodes["b"].Id, default, CancellationToken.None);
            await world.World.UntilAsync(
                () => world.Nodes["b"].Group().IsLeader,
                "the new leader isn't the node that the witness asked"
            );
            await world.StopAsync("w");
            await world.StartAsync("w", "a");

            GraftNode joined = await world.StartAsync("d", "w");

            Assert.True(world.Leader.Group().Members.IsVoter(joined.Id));
        });

    [Fact]
    public void A_slow_state_machine_factory_blocks_no_other_thread() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode? node = null;
            bool isFree = false;
            world.Others = (_, _) =>
            {
                // Calls from another thread, as the network does. If that thread blocked on this one, the join would
                // time out.
                var other = new Thread(() => node!.Runtime.AllGroups());
                other.Start();
                isFree = other.Join(Graft.Testing.HangLimit.Duration);
                return new TestMachine();
            };
            node = await world.StartAsync("a");

            node.Group(Second);

            Assert.True(isFree);
        });

    private static void HaveGroups(MemoryCluster world, params string[] names)
    {
        world.Others = static (_, _) => new TestMachine();
        world.Configure = (name, options) =>
        {
            if (names.Length == 0 || names.Contains(name))
            {
                options.Groups.Add(Second);
                options.Groups.Add(Third);
            }
        };
    }

    private static async Task WriteEverywhereAsync(GraftNode node)
    {
        foreach (GroupId group in (GroupId[])[GraftNode.DefaultGroup, Second, Third])
        {
            await node.Group(group).WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
        }

        Assert.Equal(3, (await node.StatusAsync()).Groups.Length);
    }
}
