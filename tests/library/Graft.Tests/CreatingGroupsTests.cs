using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// Tests adding groups to a running cluster. Each is created once, on all members, regardless of which node asks or is
/// down.
/// </summary>
public sealed class CreatingGroupsTests
{
    private static readonly GroupId Second = new(2);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Concurrent_creation_on_all_nodes_yields_one_group(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                Dictionary<string, TestMachine> machines = await StartAsync(world);

                Task<GraftGroup>[] creating = [.. world.Nodes.Values.Select(node => CreateAsync(node))];
                GraftGroup[] groups = await ContextTasks.WhenAllAsync(creating);
                foreach (GraftGroup group in groups)
                {
                    await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
                }

                await world.World.UntilAsync(
                    () => machines.Values.All(static machine => machine.Applied.Count == 3),
                    "all have all of it"
                );
                Assert.All(groups, group => Assert.Equal(world.Leader.Group().Members, group.Members));
                Assert.Equal(3, groups[0].Members.IncomingVoters.Length);
            },
            seed
        );

    [Fact]
    public void A_new_group_serves_at_once() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            TimeSpan began = world.World.Time.Elapsed;

            GraftGroup group = await CreateAsync(world.Nodes["c"]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);

            Assert.True(
                world.World.Time.Elapsed - began < TimeSpan.FromMilliseconds(200),
                $"{world.World.Time.Elapsed - began}"
            );
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)] // the entry that creates the group is compacted by then
    public void A_member_that_was_away_has_the_group_when_it_is_back(bool isCompacted) =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestMachine> machines = await StartAsync(world);
            await world.StopAsync("c");
            GraftGroup group = await CreateAsync(world.Nodes["b"]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
            if (isCompacted)
            {
                foreach (GraftNode node in world.Nodes.Values)
                {
                    await node.Group().TakeSnapshotAsync();
                }
            }

            GraftNode back = await world.StartAsync("c", "a");
            await world.StopAsync("a");
            await back.Group(Second).WriteAsync("y"u8.ToArray(), default, CancellationToken.None);

            await world.World.UntilAsync(
                () => machines["c"].Applied is ["x", "y"],
                "it has what came before and behind"
            );
        });

    [Fact]
    public void A_group_lives_through_restarts_of_all_and_is_not_created_again() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestMachine> machines = await StartAsync(world);
            GraftGroup group = await CreateAsync(world.Nodes["a"]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
            foreach (string name in (string[])["a", "b", "c"])
            {
                await world.StopAsync(name);
            }

            foreach (string name in (string[])["a", "b", "c"])
            {
                await world.StartAsync(name, name == "a" ? [] : ["a"]);
            }

            group = await CreateAsync(world.Nodes["b"]);
            await group.WriteAsync("y"u8.ToArray(), default, CancellationToken.None);

            await world.World.UntilAsync(
                () => machines.Values.All(static machine => machine.Applied is ["x", "y"]),
                "all have what was there"
            );
        });

    // The entry is committed, and the only node that has started the group is lost permanently.
    [Fact]
    public void A_group_started_by_one_lost_member_starts_on_the_others() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            string first = world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;
            string[] others = [.. world.Nodes.Keys.Where(name => name != first)];
            GraftNode leader = world.Nodes[first];
            Task<GraftGroup> creating = CreateAsync(leader);
            await world.World.UntilAsync(() => !leader.Group(Second).Members.Members.IsEmpty, "it has begun there");
            foreach (string other in others)
            {
                world.Network.Cut(first, other);
            }

            await creating;
            GraftGroup group = await CreateAsync(world.Nodes[others[0]]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);

            Assert.Equal(3, group.Members.Members.Length);
        });

    // Their logs end at the deletion, so only the group's creation is known to be committed.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void A_deleted_group_is_not_recreated_after_a_crash(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                Dictionary<string, TestMachine> machines = await StartAsync(world);
                GraftGroup group = await CreateAsync(world.Nodes["a"]);
                await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
                await world.StopAsync("c");
                await world.Nodes["a"].DeleteGroupAsync(Second, default, CancellationToken.None);
                SortedDictionary<string, MemoryDisk> killed = new(StringComparer.Ordinal);
                foreach (string name in (string[])["a", "b"])
                {
                    await world.World.UntilAsync(
                        () =>
                            !ClusterRecovery
                                .Inspect(killed[name] = MemoryCluster.CopyOf(world.Disks[name]))
                                .Any(static state => state.Group == Second),
                        "it has left the log"
                    );
                }

                await world.StopAsync("a");
                await world.StopAsync("b");
                machines.Clear();

                foreach ((string name, MemoryDisk disk) in killed)
                {
                    world.Disks[name] = disk;
                    await world.StartAsync(name, name == "a" ? [] : ["a"]);
                    await world.World.DelayAsync(TimeSpan.FromSeconds(5));
                }

                await MemoryCluster.WriteAsync(world.Nodes["b"], "x");
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                Assert.Empty(machines);
            },
            seed
        );

    // The node is the group's only voter, so it needs no other node to commit a write.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restarted_node_acknowledges_a_write_only_if_the_group_was_not_deleted(bool isDeleted) =>
        MemoryCluster.Play(async world =>
        {
            await StopOnlyVoterAsync(world);
            if (isDeleted)
            {
                await world.Nodes["a"].DeleteGroupAsync(Second, default, CancellationToken.None);
            }

            world.Network.Cut("c", "a");
            world.Network.Cut("c", "b");
            GraftGroup restarted = (await world.StartAsync("c", "a")).Group(Second);
            Task<string> write = TryWriteAsync(restarted);
            await world.World.DelayAsync(TimeSpan.FromSeconds(2));
            world.Network.Heal("c", "a");
            world.Network.Heal("c", "b");

            Assert.Equal(isDeleted ? $"{Second} was deleted." : "acknowledged", await write);
        });

    [Fact]
    public void A_restarted_node_serves_a_group_although_the_default_group_has_lost_its_quorum() =>
        MemoryCluster.Play(async world =>
        {
            await StopOnlyVoterAsync(world);
            await world.StopAsync("a");
            await world.StopAsync("b");

            GraftGroup restarted = (await world.StartAsync("c", "a")).Group(Second);

            Assert.Equal("acknowledged", await TryWriteAsync(restarted));
        });

    [Fact]
    public void A_later_member_joins_a_created_group_that_it_names() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestMachine> machines = await StartAsync(world);
            GraftGroup group = await CreateAsync(world.Nodes["a"]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
            world.Configure = static (_, options) => options.Groups.Add(Second);

            GraftNode late = await world.StartAsync("d", "b");

            Assert.True(late.Group(Second).Members.IsVoter(late.Id));
            await world.World.UntilAsync(() => machines["d"].Applied is ["x"], "it has the state");
        });

    [Fact]
    public void A_later_member_joins_the_groups_that_were_created_before_it() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestMachine> machines = await StartAsync(world);
            GraftGroup group = await CreateAsync(world.Nodes["a"]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);

            GraftNode late = await world.StartAsync("d", "b");

            await world.World.UntilAsync(() => late.Group(Second).Members.IsVoter(late.Id), "it votes");
            await world.World.UntilAsync(() => machines["d"].Applied is ["x"], "it has the state");
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_that_is_deleted_leaves_nothing_on_any_member(bool isAway) =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestMachine> machines = await StartAsync(world);
            GraftGroup group = await CreateAsync(world.Nodes["a"]);
            await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
            await world.World.UntilAsync(
                () => machines.Values.All(static machine => machine.Applied.Count == 1),
                "all have it"
            );
            await ContextTasks.WhenAllAsync(
                world.Nodes.Values.Select(static node => node.Group(Second).TakeSnapshotAsync())
            );
            string[] names = ["a", "b", "c"];
            if (isAway)
            {
                await world.StopAsync("c");
            }

            world.Disks["a"].Open(ExecutionCrashMarker.PathOf(Second), DiskAccess.Create).Dispose();
            await world.Nodes["b"].DeleteGroupAsync(Second, default, CancellationToken.None);

            // Deleting is idempotent.
            await world.Nodes["a"].DeleteGroupAsync(Second, default, CancellationToken.None);
            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                CreateAsync(world.Nodes["a"])
            );
            Assert.Equal(RejectReason.NoSuchGroup, refused.Reason);
            await Assert.ThrowsAsync<RejectedException>(async () =>
                await group.WriteAsync("y"u8.ToArray(), default, CancellationToken.None)
            );
            if (isAway)
            {
                world.Configure = static (_, options) => options.Groups.Add(Second);
                await world.StartAsync("c", "a");
            }

            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Runtime.IsDeleted(Second)),
                "all have heard of it"
            );
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.Equal("1:z", await MemoryCluster.WriteAsync(world.Nodes["c"], "z"));
            Assert.False(world.Disks["a"].FileExists(ExecutionCrashMarker.PathOf(Second)));
            foreach (string name in names)
            {
                await world.StopAsync(name);
                Assert.DoesNotContain(ClusterRecovery.Inspect(world.Disks[name]), static state =>
                    state.Group == Second
                );
                Assert.Empty(world.Disks[name].ListFiles($"snapshots/{Second.Value:x16}"));
            }
        });

    // A witness has no state, and therefore no record of groups.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_witness_hears_that_a_group_was_deleted(bool comesLater) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = (name, options) =>
            {
                if (name == "c")
                {
                    options.JoinAs = MemberKind.Witness;
                    options.Groups.Add(Second);
                }
            };
            GraftNode node = await world.StartAsync("a");
            await world.StartAsync("b", "a");
            GraftGroup group = await CreateAsync(node);
            if (!comesLater)
            {
                await world.StartAsync("c", "a");
                await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
                await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            }

            await node.DeleteGroupAsync(Second, default, CancellationToken.None);
            if (comesLater)
            {
                await world.StartAsync("c", "a");
            }

            await world.World.UntilAsync(() => world.Nodes["c"].Runtime.IsDeleted(Second), "it has heard of it");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.StopAsync("c");
            Assert.DoesNotContain(ClusterRecovery.Inspect(world.Disks["c"]), static state => state.Group == Second);
        });

    [Fact]
    public void Unknown_and_default_groups_cannot_be_deleted() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                node.DeleteGroupAsync(Second, default, CancellationToken.None)
            );
            Assert.Equal(RejectReason.NoSuchGroup, refused.Reason);
            await Assert.ThrowsAsync<ArgumentException>(() =>
                node.DeleteGroupAsync(GraftNode.DefaultGroup, default, CancellationToken.None)
            );
        });

    // The followers reply to heartbeats, so the leader keeps its role, but its entries become durable on no other node.
    [Fact]
    public void Group_creation_times_out_during_a_stuck_member_change() =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan flush = TimeSpan.Zero;
            world.FlushTime = name =>
                world.Nodes.TryGetValue(name, out GraftNode? node) && node.Group().IsLeader ? TimeSpan.Zero : flush;
            await StartAsync(world);
            GraftNode leader = world.Leader;
            flush = TimeSpan.FromMinutes(1);
            var learner = new MembersRequest(MembershipChange.None.AddLearner(new NodeId(9))) { Force = true };
            Task changing = Assert.ThrowsAnyAsync<GraftException>(() =>
                leader.Group().Roster.ChangeNowAsync(learner, TimeSpan.FromSeconds(20))
            );
            await world.World.UntilAsync(() => leader.Group().Members.Members.Length == 4, "the change is appended");

            TimeSpan began = world.World.Time.Elapsed;
            await Assert.ThrowsAsync<RejectedException>(() =>
                leader.CreateGroupAsync(Second, TimeSpan.FromSeconds(2), CancellationToken.None)
            );

            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3));
            await changing;
        });

    // Makes c the only voter of the second group, and stops that node.
    private static async Task StopOnlyVoterAsync(MemoryCluster world)
    {
        await StartAsync(world);
        GraftGroup group = await CreateAsync(world.Nodes["a"]);
        await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
        await group.Roster.ChangeNowAsync(
            new MembersRequest(MembershipChange.None.Demote(world.Nodes["a"].Id).Demote(world.Nodes["b"].Id))
            {
                Force = true,
            }
        );
        await world.StopAsync("c");
    }

    private static async Task<string> TryWriteAsync(GraftGroup group)
    {
        try
        {
            await group.WriteAsync("y"u8.ToArray(), default, CancellationToken.None);
            return "acknowledged";
        }
        catch (RejectedException rejected)
        {
            return rejected.Message;
        }
    }

    private static Task<GraftGroup> CreateAsync(GraftNode node) =>
        node.CreateGroupAsync(Second, default, CancellationToken.None);

    private static async Task<Dictionary<string, TestMachine>> StartAsync(MemoryCluster world)
    {
        Dictionary<string, TestMachine> machines = [];
        world.TrailingEntries = 0;
        world.Others = (name, group) => group == Second ? machines[name] = new TestMachine() : null;
        await world.StartThreeAsync();
        return machines;
    }
}
