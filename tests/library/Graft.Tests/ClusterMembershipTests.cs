using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests membership changes of all groups.</summary>
[Trait("Tier", "All")]
public sealed class ClusterMembershipTests
{
    private static readonly GroupId[] Shards = [new(10), new(11), new(12)];

    private MemoryCluster _world = null!;

    private static CancellationToken Token => CancellationToken.None;

    [Theory]
    [InlineData("a", "c")]
    [InlineData("b", "a")]
    [InlineData("a", "a")]
    [InlineData("c", "c")]
    public void A_removal_covers_every_idle_group_and_can_be_repeated(string caller, string removed) =>
        Play(async () =>
        {
            MembersChanged changed = await ChangeAsync(caller, MembershipChange.None.Remove(Id(removed)));

            await AssertRoleAsync("b", Id(removed), null);
            Assert.Equal([Id(removed)], changed.Told);
            Assert.Empty(_world.Leader.Members.Pending);
            Assert.Equal(changed.Index, (await ChangeAsync("b", MembershipChange.None.Remove(Id(removed)))).Index);
        });

    [Fact]
    public void A_group_that_refuses_prevents_the_change_in_all_groups() =>
        Play(async () =>
        {
            await Shard("a", 1).ChangeMembersAsync(MembershipChange.None.Demote(Id("b")).Demote(Id("c")));

            MembershipRefusedException refused = await Assert.ThrowsAsync<MembershipRefusedException>(() =>
                ChangeAsync("b", MembershipChange.None.Remove(Id("a")))
            );
            await SettleAsync();

            Assert.StartsWith("g11: ", refused.Message, StringComparison.Ordinal);
            await AssertRoleAsync("b", Id("a"), MemberRole.Voter);
        });

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    [InlineData(60)]
    [InlineData(90)]
    [InlineData(120)]
    public void A_change_reaches_all_groups_or_none_if_its_caller_and_leader_is_lost(int milliseconds) =>
        Play(async () =>
        {
            await _world.StartAsync("d", "a");
            await SettleAsync();

            Task<Exception?> call = Record
                .ExceptionAsync(() => ChangeAsync("a", MembershipChange.None.Remove(Id("c"))))
                .AsTask();
            await _world.World.DelayAsync(TimeSpan.FromMilliseconds(milliseconds));
            _world.Silence("a");
            await call;
            await SettleAsync();

            MemberRole? role = _world.Nodes["b"].Group().Members.Find(Id("c"))?.Role;
            await AssertRoleAsync("b", Id("c"), role);
            Assert.True(role is null || milliseconds < 90);
            Assert.Empty(_world.Nodes["b"].Runtime.Find(GraftNode.DefaultGroup)!.PendingEdits);
        });

    [Fact]
    public void A_live_voter_stays_until_its_replacement_has_the_data_and_the_change_survives_restarts() =>
        Play(async () =>
        {
            (NodeId old, NodeId added) = await BeginStuckReplacementAsync();

            await AssertRoleAsync("a", old, MemberRole.Voter, Shards);
            Assert.Contains(
                "is not complete in groups g10, g11, g12: ",
                (await _world.Leader.StatusAsync()).Explain(),
                StringComparison.Ordinal
            );

            await _world.StopAsync("a");
            await _world.StopAsync("b");
            await _world.StartAsync("a");
            await _world.StartAsync("b");
            _world.Network.Heal("c", "d");
            await SettleAsync();

            await AssertRoleAsync("a", old, null);
            await AssertRoleAsync("a", added, MemberRole.Voter);
            Assert.Empty(_world.Leader.Members.Pending);
        });

    [Fact]
    public void The_opposite_request_cancels_a_pending_change() =>
        Play(async () =>
        {
            (NodeId old, NodeId added) = await BeginStuckReplacementAsync();

            await _world
                .Nodes["a"]
                .ChangeMembersAsync(
                    new MembersRequest(MembershipChange.None.Add(old).Remove(added))
                    {
                        Addresses = [(old, MemoryCluster.At("c"))],
                    },
                    cancellation: Token
                );
            await SettleAsync();

            await AssertRoleAsync("a", old, MemberRole.Voter);
            await AssertRoleAsync("a", added, null);
            Assert.Empty(_world.Leader.Runtime.Find(GraftNode.DefaultGroup)!.PendingEdits);
        });

    [Fact]
    public void A_removal_waits_for_a_new_voter_to_join_each_group() =>
        Play(async () =>
        {
            await _world.StartAsync("d", "a");

            await ChangeAsync("a", MembershipChange.None.Remove(Id("c")));

            await AssertRoleAsync("a", Id("d"), MemberRole.Voter);
        });

    [Fact]
    public void A_change_covers_a_group_that_the_leader_is_not_in_and_keeps_that_difference() =>
        Play(async () =>
        {
            await Shard("b", 1).ChangeMembersAsync(MembershipChange.None.Remove(Id("a")));

            await ChangeAsync("a", MembershipChange.None.Demote(Id("c")));
            await AssertRoleAsync("b", Id("c"), MemberRole.Learner);
            await SettleAsync();
            await ChangeAsync("a", MembershipChange.None.Promote(Id("c")));

            await AssertRoleAsync("b", Id("c"), MemberRole.Voter);
            Assert.False(Shard("b", 1).Members.Contains(Id("a")));
        });

    [Fact]
    public void A_new_address_is_recorded_in_every_group() =>
        Play(async () =>
        {
            NodeId moved = Id("c");
            await _world.StopAsync("c");

            await _world
                .Nodes["b"]
                .ChangeMembersAsync(
                    new MembersRequest(MembershipChange.None) { Addresses = [(moved, MemoryCluster.At("x"))] },
                    cancellation: Token
                );

            Assert.Equal("x:4001", (await Shard("a", 2).Roster.ListNowAsync()).Find(moved)!.Address);
        });

    [Fact]
    public void A_dependent_group_follows_the_default_group() =>
        Play(async () =>
        {
            using var ended = new CancellationTokenSource(TimeSpan.FromSeconds(5), _world.World.Time);
            Task following = _world.Nodes["a"].Members.FollowAsync(Shards[0], ended.Token);

            await _world.Nodes["a"].Group().ChangeMembersAsync(MembershipChange.None.Demote(Id("b")).Remove(Id("c")));
            await following;

            Assert.Equal(_world.Nodes["a"].Group().Members, Shard("a", 0).Members);
        });

    // Replaces c with d, which can't reach c, the leader of the shards.
    private async Task<(NodeId Old, NodeId Added)> BeginStuckReplacementAsync()
    {
        for (int shard = 0; shard < Shards.Length; shard++)
        {
            await Shard("a", shard).TransferLeadershipAsync(Id("c"), cancellation: Token);
        }

        _world.Network.Cut("c", "d");
        _world.Configure = static (name, options) =>
            options.JoinAs = name == "d" ? MemberKind.Learner : MemberKind.Voter;
        await _world.StartAsync("d", "a");
        await SettleAsync();
        UnknownOutcomeException pending = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
            ChangeAsync("b", MembershipChange.None.Promote(Id("d")).Remove(Id("c")))
        );
        Assert.Contains("is not complete in groups g10, g11, g12", pending.Message, StringComparison.Ordinal);
        return (Id("c"), Id("d"));
    }

    private void Play(Func<Task> test) =>
        MemoryCluster.Play(async world =>
        {
            _world = world;
            world.Others = static (_, _) => new TestMachine();
            world.FlushTime = static _ => TimeSpan.FromMilliseconds(20);
            await world.StartThreeAsync();
            foreach (GroupId shard in Shards)
            {
                await world.Nodes["a"].CreateGroupAsync(shard, cancellation: Token);
            }

            await SettleAsync();
            await test();
        });

    private NodeId Id(string node) => _world.Nodes[node].Id;

    private GraftGroup Shard(string node, int shard) => _world.Nodes[node].Group(Shards[shard]);

    private async Task SettleAsync() => await _world.World.DelayAsync(TimeSpan.FromSeconds(40));

    private Task<MembersChanged> ChangeAsync(string caller, MembershipChange change) =>
        _world.Nodes[caller].ChangeMembersAsync(new MembersRequest(change), cancellation: Token);

    private async Task AssertRoleAsync(string observer, NodeId node, MemberRole? role, GroupId[]? groups = null)
    {
        foreach (GroupId group in groups ?? [GraftNode.DefaultGroup, .. Shards])
        {
            MembersView view = await _world.Nodes[observer].Group(group).Roster.ListNowAsync();
            Assert.Equal((group, role), (group, view.Find(node)?.Member.Role));
        }
    }
}
