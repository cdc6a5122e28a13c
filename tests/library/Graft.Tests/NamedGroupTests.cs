using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Tests creating and deleting groups by name in a cluster.</summary>
public sealed class NamedGroupTests
{
    // The groups that each node's host has files of.
    private readonly HashSet<(string Node, GroupId Group)> _files = [];
    private int _requests;
    private TimeSpan _flushTime;

    private static CancellationToken Token => CancellationToken.None;

    [Fact]
    public void Concurrent_creations_of_a_name_have_one_winner() =>
        Play(async world =>
        {
            GroupCreation[] results = await ContextTasks.WhenAllAsync(
                world.Nodes.Values.Select(node => TryCreateAsync(node, "shop"))
            );

            GroupId id = Assert.Single(results, static each => each.Outcome == GroupCreationOutcome.Created).Id;
            Assert.All(world.Nodes.Values, node => Assert.Equal(id, node.NamedGroups.Find("SHOP")?.Id));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_missed_the_reuse_of_a_name_replaces_the_group(bool isCompacted) =>
        Play(async world =>
        {
            GroupId old = await CreateAsync(world.Nodes["c"], "shop");
            await world.StopAsync("c");
            await DeleteAsync(world.Nodes["b"], old);
            GroupId current = await CreateAsync(world.Nodes["b"], "shop");
            await (isCompacted ? CompactAsync(world) : Task.CompletedTask);

            GraftNode back = await world.StartAsync("c", "a");
            await back.NamedGroups.CatchUpAsync(default, Token);

            Assert.Equal(current, back.NamedGroups.Find("shop")?.Id);
            Assert.Null(back.NamedGroups.FindGroup(old));
            Assert.Equal("2:x"u8.ToArray(), await WriteAsync(back, current));
            await world.World.UntilAsync(() => !_files.Contains(("c", old)), "the old files are deleted");
        });

    [Fact]
    public void A_restart_deletes_leftover_files_only_for_a_tombstone_and_starts_no_deleted_group() =>
        Play(async world =>
        {
            GroupId id = await CreateAsync(world.Nodes["c"], "shop");
            await DeleteAsync(world.Nodes["c"], id);
            await world.World.UntilAsync(() => _files.Count == 0, "the files are deleted");
            await world.StopAsync("c");
            var unknown = new GroupId(id.Value + 1);
            _files.UnionWith([("c", id), ("c", unknown)]);
            world.Others = static (_, group) => throw new InvalidOperationException($"{group} was started.");

            GraftNode back = await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.Equal([("c", unknown)], _files);
            Assert.False(back.Failed.IsCompleted);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_name_is_held_until_a_missing_member_has_deleted_the_group_or_is_removed(bool isRemoved) =>
        Play(async world =>
        {
            (GraftNode node, NodeId missing) = (world.Nodes["b"], world.Nodes["c"].Id);
            GroupId id = await CreateAsync(node, "shop");
            await world.StopAsync("c");

            await node.NamedGroups.DeleteAsync(id, holdsName: true, default, Token);
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(GroupCreationOutcome.NameHeld, (await TryCreateAsync(node, "shop")).Outcome);
            var removal = new MembersRequest(MembershipChange.None.Remove(missing));
            await (isRemoved ? (Task)node.ChangeMembersAsync(removal, default, Token) : world.StartAsync("c", "a"));
            await world.World.UntilAsync(() => node.NamedGroups.List().Count == 0, "the name is free");
            Assert.Equal(isRemoved, _files.Contains(("c", id)));
        });

    [Fact]
    public void A_new_node_joins_the_named_groups_unless_it_is_a_witness() =>
        Play(async world =>
        {
            GroupId id = await CreateAsync(world.Nodes["a"], "shop");
            await CompactAsync(world);

            GraftNode added = await world.StartAsync("d", "a");
            world.Configure = static (_, options) =>
                (options.JoinAs, options.JoinTimeout) = (MemberKind.Witness, TimeSpan.FromSeconds(2));
            Exception refused = await Assert.ThrowsAsync<JoinRejectedException>(() => world.StartAsync("e", "a"));

            Assert.Contains("can't have a witness", refused.Message, StringComparison.Ordinal);
            await world.World.UntilAsync(
                () => added.NamedGroups.FindGroup(id)?.Members.IsVoter(added.Id) == true,
                "d votes"
            );
        });

    [Fact]
    public void A_recovery_keeps_names_and_tombstones_and_never_repeats_a_lost_ID() =>
        Play(async world =>
        {
            GroupId kept = await CreateAsync(world.Nodes["c"], "kept");
            GroupId deleted = await CreateAsync(world.Nodes["c"], "deleted");
            await DeleteAsync(world.Nodes["c"], deleted);
            await world.StopAsync("c");
            GroupId lost = await CreateAsync(world.Nodes["a"], "lost");
            await world.StopAsync("b");
            await world.StopAsync("a");

            RecoveryPlan plan = ClusterRecovery.Plan([world.Disks["c"]]);
            plan.Apply();
            GraftNode node = await world.StartAsync("c");
            GroupId again = await CreateAsync(node, "lost");

            Assert.Empty(plan.UnregisteredGroups);
            Assert.Equal((1u, 2u), (GroupNames.EpochOf(lost), GroupNames.EpochOf(again)));
            Assert.Equal([kept, again], node.NamedGroups.List().Select(static each => each.Id));
            Assert.Equal((true, false), (node.NamedGroups.IsDeleted(deleted), node.NamedGroups.IsDeleted(lost)));
            Assert.Equal("2:x"u8.ToArray(), await WriteAsync(node, kept));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_survivor_that_missed_a_creation_or_a_deletion_rejoins_after_a_recovery(bool missesCreation) =>
        Play(async world =>
        {
            await world.StartAsync("d", "a");
            GroupId first = await CreateAsync(world.Nodes["c"], "first");
            await world.StopAsync("c");
            await (missesCreation ? CreateAsync(world.Nodes["a"], "second") : DeleteAsync(world.Nodes["a"], first));
            await StopAllAsync(world);

            ClusterRecovery.Plan([world.Disks["a"], world.Disks["c"]]).Apply();
            GraftNode source = await world.StartAsync("a");
            GraftNode lagging = await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.False(lagging.Failed.IsCompleted);
            Assert.Equal(source.Runtime.ListKnownGroups(), lagging.Runtime.ListKnownGroups());
            Assert.All(source.Runtime.AllGroups(), group => Assert.True(group.View.Membership.IsVoter(lagging.Id)));
        });

    [Fact]
    public void A_group_that_no_survivor_has_fails_the_health_check_but_lets_nodes_join_and_become_ready() =>
        Play(async world =>
        {
            world.Others = static (name, _) => name == "c" ? null : new TestMachine();
            GroupId id = await CreateAsync(world.Nodes["a"], "shop");
            await StopAllAsync(world);
            world.Others = static (_, _) => new TestMachine();

            RecoveryPlan plan = ClusterRecovery.Plan([world.Disks["c"]]);
            plan.Apply(acceptsLoss: true);
            GraftNode survivor = await world.StartAsync("c");
            GraftNode added = await world.StartAsync("d", "c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(15));

            Assert.Equal(id, Assert.Single(plan.LostGroups));
            Assert.Null(ServingRules.FindObstacle(await survivor.StatusAsync()));
            Assert.Null(ServingRules.FindObstacle(await added.StatusAsync()));
            Assert.Contains((await survivor.Health.SampleAsync()).Health.Conditions, static each =>
                each.Kind == GroupRules.Leaderless
            );
        });

    [Fact]
    public void A_recovered_group_without_a_registration_is_listed_until_it_is_deleted() =>
        Play(async world =>
        {
            GroupId id = GroupNames.FirstIdOf(Epoch.First);
            world.Nodes["a"].Runtime.FindOrCreate(id)!.Bootstrap(world.Leader.Group().Members, isFirst: true);
            await WriteAsync(world.Nodes["a"], id);
            Assert.Empty(world.Nodes["a"].NamedGroups.ListUnregistered());
            await StopAllAsync(world);

            ClusterRecovery.Plan([world.Disks["a"]]).Apply();
            GraftNode node = await world.StartAsync("a");
            await node.NamedGroups.CatchUpAsync(default, Token);

            Assert.Equal([id], node.NamedGroups.ListUnregistered());
            await DeleteAsync(node, id);
            Assert.Empty(node.NamedGroups.ListUnregistered());
            await world.World.UntilAsync(() => !_files.Contains(("a", id)), "the files are deleted");
        });

    [Fact]
    public void A_client_can_neither_change_names_nor_select_a_group_that_no_guard_resolves() =>
        Play(async world =>
        {
            GroupId id = await CreateAsync(world.Nodes["a"], "shop");
            var call = new WriteCall(NameCommand.Form, default, new NameCommand(NameAction.Delete, id).Encode());

            await using CallConnection client = await CallConnection.OpenAsync(
                new CallConnectionOptions { Group = id },
                world.Network.At("client"),
                MemoryCluster.At("a"),
                world.World.Time,
                Token
            );
            CallReply reply = await client.CallAsync(
                CallMethod.Write,
                GraftNode.DefaultGroup,
                call.Encode(),
                TimeSpan.FromSeconds(5),
                Token
            );

            Assert.Null(client.Server.Group);
            Assert.Equal(ReplyStatus.Rejected, reply.Status);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Deleted_groups_leave_nothing_in_memory_or_on_disk() => Churn(100);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_leader_that_has_not_applied_the_first_creation_does_not_deny_it(bool asksLeader) =>
        Play(async world =>
        {
            Assert.False(await world.Nodes["c"].Members.MayHaveNamedGroupsAsync(default, Token));
            world.Others = static (_, _) => null;
            await TryCreateAsync(world.Nodes["a"], "shop");
            world.Silence("a");
            _flushTime = TimeSpan.FromMilliseconds(50);
            GraftNode[] rest = [world.Nodes["b"], world.Nodes["c"]];
            await world.World.UntilAsync(() => rest.Any(static each => each.Group().HasLeaderRole), "a new leader");
            Assert.All(rest, static each => Assert.False(each.Runtime.HostsNamedGroups));

            GraftNode asked = rest.Single(each => each.Group().HasLeaderRole == asksLeader);

            Assert.True(await asked.Members.MayHaveNamedGroupsAsync(default, Token));
        });

    [Fact]
    public void A_removal_that_misses_the_first_creation_fails_the_health_check_until_it_is_repeated() =>
        Play(async world =>
        {
            GraftNode node = world.Nodes["a"];
            NodeId removed = (await world.StartAsync("d", "a")).Id;
            var request = new MembersRequest(MembershipChange.None.Remove(removed));
            Assert.False(await node.Members.MayHaveNamedGroupsAsync(default, Token));
            GroupId id = await CreateAsync(node, "shop");

            await node.Group().Roster.ChangeAsync(request, default, Token);

            Assert.True(await IsReportedAsync());
            await node.Members.ChangeAsync(request, default, Token);
            Assert.False(await IsReportedAsync());
            Assert.False(node.Group(id).Members.Contains(removed));

            async Task<bool> IsReportedAsync()
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(15));
                return (await node.Health.SampleAsync()).Health.Conditions.Any(static each =>
                    each.Kind == GroupRules.Voters && each.State == ConditionState.Failing
                );
            }
        });

    [Fact]
    public void A_new_group_lists_the_addresses_of_its_members_at_once() =>
        Play(async world =>
        {
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            GroupId id = await CreateAsync(world.Nodes["a"], "shop");

            MembersView view = await world.Nodes["a"].Group(id).Roster.ListAsync(default, Token);

            Assert.All(view.Members, static member => Assert.NotEmpty(member.Address));
        });

    [Fact]
    public void A_file_error_during_a_deletion_does_not_hide_the_deletion_from_the_host() =>
        Play(async world =>
        {
            GraftNode node = world.Nodes["a"];
            GroupId id = await CreateAsync(node, "shop");
            node.Runtime.Callbacks.GroupDeleted += static _ => throw new IOException("The file is locked.");

            await DeleteAsync(node, id);

            await world.World.UntilAsync(() => !_files.Contains(("a", id)), "the host releases the group");
        });

    [Fact]
    public void The_ledger_keeps_space_for_the_first_snapshots_of_all_other_groups()
    {
        var ledger = new DiskLedger();
        GroupId first = GroupNames.FirstIdOf(Epoch.First);
        for (ulong i = 0; i < 4; i++)
        {
            ledger.Record(new GroupId(first.Value + i), new GroupUsage { UnsavedBytes = 100 });
        }

        ledger.Record(new GroupId(first.Value + 1), null);
        ledger.Record(new GroupId(first.Value + 2), new GroupUsage { UnsavedBytes = 7 });

        Assert.Equal(107, ledger.SumUnsavedBytes(except: first));
    }

    [Fact]
    public void An_application_cannot_choose_an_ID_that_the_cluster_assigns() =>
        Play(static world =>
            Assert.ThrowsAsync<ArgumentException>(() =>
                world.Nodes["a"].CreateGroupAsync(GroupNames.FirstIdOf(Epoch.First), default, Token)
            )
        );

    [Fact]
    [Trait("Tier", "All")]
    [Trait("Tier", "Long")]
    public void Ten_thousand_deleted_groups_leave_nothing_in_memory_or_on_disk() => Churn(10_000);

    private void Churn(int count) =>
        Play(async world =>
        {
            GraftNode node = world.Nodes["b"];
            for (int i = 0; i < count; i++)
            {
                GroupId id = await CreateAsync(node, "shop");
                await node.Group(id).TakeSnapshotAsync();

                // Let the periodic tasks see some of the groups.
                await world.World.DelayAsync(TimeSpan.FromSeconds(i < 50 ? 2 : 0));
                await DeleteAsync(node, id);
            }

            await CompactAsync(world);
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            // Reused buffers still have the IDs of their last users.
            Dictionary<GroupId, string> reachable = ReachableGroups.From(node);
            Assert.True(reachable.Count is > 0 and < 20, string.Join('\n', reachable.Values.Take(20)));
            Assert.Empty(_files);
            Assert.Equal([GraftNode.DefaultGroup], node.Runtime.Snapshots.ListGroups());
            Assert.InRange(node.Runtime.Registry.Size, 1, 32);
            Assert.InRange(CountFiles(world.Disks["b"], ""), 1, 12);
        });

    [Fact]
    public void Groups_that_halt_during_a_replay_release_their_slots() =>
        Play(async world =>
        {
            List<GroupId> ids = [];
            while (ids.Count < 6)
            {
                ids.Add(await CreateAsync(world.Nodes["a"], $"shop{ids.Count}"));
                await WriteLargeAsync(world.Nodes["a"], ids[^1], count: 12);
            }

            await world.World.DelayAsync(TimeSpan.FromSeconds(2));
            await world.StopAsync("c");
            world.Others = static (_, _) => new TestMachine { Poison = "x" };

            GraftNode back = await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            Assert.Equal(0, back.Runtime.Find(ids[0])!.Services.LimitsOf(ids[0])!.Replays.Held);
        });

    [Fact]
    public void The_entries_of_a_halted_group_leave_memory_for_other_groups() =>
        Play(async world =>
        {
            var machine = new TestMachine();
            await world.StopAsync("c");
            world.Others = (name, _) => name == "c" ? machine : new TestMachine();
            GraftNode node = await world.StartAsync("c", "a");
            GroupId id = await CreateAsync(world.Nodes["a"], "shop");
            await world.World.UntilAsync(() => machine.Applied.Count == 1, "the first write is applied");
            EntryMemory memory = node.Runtime.Find(id)!.Services.Memory;
            var gate = new TaskCompletionSource();
            machine.Gate = gate.Task;
            await WriteLargeAsync(world.Nodes["a"], id, count: 1);
            await world.World.DelayAsync(TimeSpan.FromSeconds(2));
            memory.Add((2 * memory.BytesMax) - (50 << 10));
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Assert.True(memory.IsExhausted);

            gate.SetException(new InvalidOperationException("The state machine has a bug."));
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            Assert.False(memory.IsExhausted);
        });

    private static async Task WriteLargeAsync(GraftNode node, GroupId id, int count)
    {
        for (int written = 0; written < count; written++)
        {
            await node.NamedGroups.FindGroup(id)!.WriteAsync(new byte[100 << 10], default, Token);
        }
    }

    private static int CountFiles(MemoryDisk disk, string path) =>
        disk.ListFiles(path).Count
        + disk.ListDirectories(path).Sum(name => CountFiles(disk, $"{path}/{name}".TrimStart('/')));

    private void Play(Func<MemoryCluster, Task> test) =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            world.FlushTime = _ => _flushTime;
            world.Others = (name, id) =>
            {
                _files.Add((name, id));
                return new TestMachine();
            };
            world.ChangeSeams = (name, seams) =>
                seams with
                {
                    ManagesGroups = true,
                    GroupDeleted = id => _files.Remove((name, id)),
                    ListStoredGroups = () => from file in _files where file.Node == name select file.Group,
                };
            await world.StartThreeAsync();
            await test(world);
        });

    private Task<GroupCreation> TryCreateAsync(GraftNode node, string name) =>
        node.NamedGroups.CreateAsync(name, new Guid(++_requests, 0, 0, new byte[8]), default, default, Token);

    private async Task<GroupId> CreateAsync(GraftNode node, string name)
    {
        GroupId id = (await TryCreateAsync(node, name)).Id;
        Assert.Equal("1:x"u8.ToArray(), await WriteAsync(node, id));
        return id;
    }

    private static Task DeleteAsync(GraftNode node, GroupId id) =>
        node.NamedGroups.DeleteAsync(id, holdsName: false, default, Token);

    private static async Task<byte[]> WriteAsync(GraftNode node, GroupId id) =>
        (await node.NamedGroups.FindGroup(id)!.WriteAsync("x"u8.ToArray(), default, Token)).Answer.ToArray();

    private static async Task StopAllAsync(MemoryCluster world)
    {
        foreach (string name in world.Nodes.Keys.Reverse())
        {
            await world.StopAsync(name);
        }
    }

    private static async Task CompactAsync(MemoryCluster world)
    {
        foreach (GraftNode node in world.Nodes.Values)
        {
            await node.Group().TakeSnapshotAsync();
        }
    }
}
