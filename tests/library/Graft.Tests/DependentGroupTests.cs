using Graft.Consensus;
using Graft.Network;
using Graft.Tests.Machines;

namespace Graft.Tests;

/// <summary>Tests that leadership transfers and membership changes take the dependent group into account.</summary>
public sealed class DependentGroupTests
{
    private static readonly GroupId Second = new(2);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("b", "c", false)]
    [InlineData("c", "b", false)]
    [InlineData("b", "c", true)]
    [InlineData("c", "b", true)]
    public void The_successor_is_the_voter_that_has_caught_up(string lagging, string current, bool isShutdown) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging);

            await (
                isShutdown
                    ? world.StopAsync("a")
                    : world.Nodes["a"].Group().TransferLeadershipAsync(cancellation: Token)
            );

            Assert.Equal(world.Nodes[current].Id, world.Nodes[current].Group().Leader);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("b", "c")]
    [InlineData("c", "b")]
    public void A_demoted_leader_is_succeeded_by_the_voter_that_has_caught_up(string lagging, string current) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging);
            GraftGroup group = world.Nodes[current].Group();
            var request = new MembersRequest(MembershipChange.None.Demote(world.Nodes["a"].Id));
            Assert.Equal(
                MembershipRefusal.NotCaughtUp,
                (await group.Roster.PlanAsync(request, cancellation: Token)).Refusal
            );
            request = request with { Force = true };

            MembersPlan plan = await group.Roster.PlanAsync(request, cancellation: Token);
            await group.Roster.ChangeNowAsync(request);

            Assert.Equal(world.Nodes[current].Id, plan.Successor);
            Assert.Equal(world.Nodes[current].Id, group.Leader);
        });

    [Fact]
    public void A_demoted_leader_prefers_a_lagging_voter_to_a_halted_one() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b");
            world.Machines["c"].Poison = "x";
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            GraftGroup group = world.Nodes["b"].Group();

            await group.Roster.ChangeNowAsync(
                new MembersRequest(MembershipChange.None.Demote(world.Nodes["a"].Id)) { Force = true }
            );

            Assert.Equal(world.Nodes["b"].Id, group.Leader);
        });

    [Fact]
    public void A_transfer_to_a_voter_that_has_halted_in_the_dependent_group_is_rejected() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "", halted: "b");

            await Assert.ThrowsAsync<RejectedException>(() => TransferAsync(world, "b"));

            Assert.Same(world.Nodes["a"], world.Leader);
        });

    [Fact]
    public void A_node_keeps_its_name_when_it_leaves_only_another_group() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b");

            await ChangeAsync(world, MembershipChange.None.Remove(world.Nodes["b"].Id));
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.Equal("b", (await world.Nodes["a"].Group().StatusAsync()).WithNames($"{world.Nodes["b"].Id}"));
        });

    [Fact]
    public void A_transfer_to_a_lagging_voter_is_rejected() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b");

            RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() =>
                world.Nodes["c"].Group().TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: Token)
            );

            Assert.Contains("has not caught up", rejected.Message, StringComparison.Ordinal);
            Assert.Same(world.Nodes["a"], world.Leader);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, "a")]
    [InlineData(true, "a")]
    [InlineData(false, "c")]
    [InlineData(true, "c")]
    public void A_transfer_to_a_node_that_does_not_vote_in_the_dependent_group_is_rejected(
        bool isAbsent,
        string leader
    ) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, isAbsent ? "b" : "");
            NodeId target = world.Nodes["b"].Id;
            await ChangeAsync(
                world,
                isAbsent ? MembershipChange.None.Remove(target) : MembershipChange.None.Demote(target)
            );
            if (leader != "a")
            {
                await TransferAsync(world, leader);
            }

            RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() => TransferAsync(world, "b"));

            Assert.Contains("is not a voter in the group", rejected.Message, StringComparison.Ordinal);
            Assert.Same(world.Nodes[leader], world.Leader);
        });

    [Fact]
    public void A_transfer_waits_for_a_promotion_in_the_dependent_group() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            await ChangeAsync(world, MembershipChange.None.Demote(world.Nodes["b"].Id));

            Task<TransferResult> transfer = TransferAsync(world, "b");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(200));
            bool hasWaited = !transfer.IsCompleted;
            await ChangeAsync(world, MembershipChange.None.Promote(world.Nodes["b"].Id));

            Assert.True(hasWaited);
            Assert.Equal(TransferOutcome.Succeeded, (await transfer).Outcome);
        });

    [Fact]
    public void The_dependent_groups_leader_can_reclaim_leadership() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, "b");
            await TransferAsync(world, "c");

            await TransferAsync(world, "a");

            Assert.Same(world.Nodes["a"], world.Leader);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("b", "c", "halted")]
    [InlineData("c", "b", "halted")]
    [InlineData("b", "c", "clock")]
    [InlineData("c", "b", "clock")]
    [InlineData("b", "c", "disk")]
    [InlineData("c", "b", "disk")]
    public void An_unfit_leader_is_succeeded_by_the_voter_that_has_caught_up(
        string lagging,
        string current,
        string fault
    ) =>
        MemoryCluster.Play(async world =>
        {
            var clocks = new List<SkewedTime>();
            world.Clock = time =>
            {
                clocks.Add(new SkewedTime(time, TimeSpan.Zero));
                return clocks[^1];
            };
            bool isStalled = false;
            world.FlushTime = name => TimeSpan.FromMilliseconds(isStalled && name == "a" ? 60_000 : 1);
            await StartAsync(world, lagging);

            isStalled = fault == "disk";
            world.Machines["a"].Poison = fault == "halted" ? "x" : null;
            clocks[0].Skew = TimeSpan.FromHours(fault == "clock" ? 1 : 0);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            await Record.ExceptionAsync(() => MemoryCluster.WriteAsync(world.Nodes["a"], "x"));
            await world.World.DelayAsync(TimeSpan.FromSeconds(40));
            isStalled = false;

            Assert.Equal(world.Nodes[current].Id, world.Leader.Id);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("b", "c")]
    [InlineData("c", "b")]
    public void A_leader_that_cannot_execute_is_succeeded_by_the_voter_that_has_caught_up(
        string lagging,
        string current
    ) =>
        MemoryCluster.Play(async world =>
        {
            var first = new ToyExecutingMachine();
            world.Around = (name, _) => name == "a" ? first : new ToyExecutingMachine();
            await StartAsync(world, lagging);
            await MemoryCluster.WriteAsync(world.Nodes["a"], ToyExecutingMachine.Switch);

            first.CanExecute = false;
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");

            Assert.Equal(world.Nodes[current].Id, world.Leader.Id);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_live_replica_keeps_its_vote_while_another_voter_lacks_the_data(bool isRemoval) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            (GraftGroup group, NodeId b, NodeId c) = (
                world.Nodes["a"].Group(),
                world.Nodes["b"].Id,
                world.Nodes["c"].Id
            );
            await ChangeAsync(world, MembershipChange.None.Demote(c));

            MembershipRefusedException refused = await Assert.ThrowsAsync<MembershipRefusedException>(() =>
                group.Roster.ChangeAsync(Drop(b), cancellation: Token)
            );

            Assert.Equal(MembershipRefusal.NotCaughtUp, refused.Refusal);
            Assert.Contains("Wait until c has caught up", refused.Message, StringComparison.Ordinal);
            Assert.True(await IsRefusedAsync(Drop(b)));
            Assert.False(await IsRefusedAsync(Drop(b) with { Force = true }));
            Assert.False(await IsRefusedAsync(Drop(c)));

            Task<bool> waiting = IsRefusedAsync(Drop(b));
            await ChangeAsync(world, MembershipChange.None.Promote(c));
            Assert.False(await waiting);

            await ChangeAsync(world, MembershipChange.None.Demote(c));
            await world.StopAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));
            Assert.False(await IsRefusedAsync(Drop(b)));

            MembersRequest Drop(NodeId node) =>
                new(isRemoval ? MembershipChange.None.Remove(node) : MembershipChange.None.Demote(node));

            async Task<bool> IsRefusedAsync(MembersRequest request) =>
                (await group.Roster.PlanAsync(request, cancellation: Token)).IsRefused;
        });

    [Fact]
    public void A_removal_is_confirmed_once_the_dependent_group_has_followed() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            MembershipChange removal = MembershipChange.None.Remove(world.Nodes["b"].Id);

            Task removing = world
                .Nodes["a"]
                .Group()
                .Roster.ChangeAsync(new MembersRequest(removal), cancellation: Token);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Assert.False(removing.IsCompleted);
            await ChangeAsync(world, removal);
            await world.World.DelayAsync(TimeSpan.FromSeconds(0.1));

            Assert.True(removing.IsCompletedSuccessfully);
        });

    [Fact]
    public void A_removal_from_the_dependent_group_does_not_hide_the_request_to_stop() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            MembershipChange removal = MembershipChange.None.Remove(world.Nodes["b"].Id);

            await ChangeAsync(world, removal);
            await world.Nodes["a"].Group().Roster.ChangeNowAsync(new MembersRequest(removal) { StopRemoved = true });

            Assert.True((await world.Nodes["b"].Removed).ShallStop);
        });

    [Fact]
    public void A_removal_is_not_confirmed_while_the_dependent_group_needs_the_vote() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            await RemoveAsync(world, "b");

            UnknownOutcomeException pending = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                RemoveAsync(world, "c")
            );

            Assert.Contains("still needs the vote of c", pending.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void A_halted_replica_does_not_count_as_a_copy() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "", halted: "c");

            await Assert.ThrowsAsync<MembershipRefusedException>(() => RemoveAsync(world, "b"));
            await RemoveAsync(world, "c");
        });

    [Fact]
    public void A_node_that_is_added_back_rejoins_the_dependent_group() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            (GraftNode a, GraftNode b) = (world.Nodes["a"], world.Nodes["b"]);
            MembersView view = await a.Group().Roster.ListAsync(cancellation: Token);
            await RemoveAsync(world, "b");
            await ChangeAsync(world, MembershipChange.None.Remove(b.Id));
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));
            Assert.False(a.Group(Second).Members.Contains(b.Id));

            await a.Group()
                .Roster.ChangeNowAsync(
                    new MembersRequest(MembershipChange.None.Add(b.Id))
                    {
                        Addresses = [(b.Id, NodeAddress.Parse(view.Find(b.Id)!.Address))],
                    }
                );
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.Equal(MemberRole.Learner, b.Group(Second).Members.Find(b.Id)?.Role);
        });

    [Fact]
    public void A_learner_that_has_the_data_can_replace_a_voter_in_one_change() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging: "");
            (Roster roster, NodeId b, NodeId c) = (
                world.Nodes["a"].Group().Roster,
                world.Nodes["b"].Id,
                world.Nodes["c"].Id
            );
            await ChangeAsync(world, MembershipChange.None.Demote(c));
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Demote(c)));
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            MembersPlan plan = await roster.PlanAsync(
                new MembersRequest(MembershipChange.None.Promote(c).Remove(b)),
                cancellation: Token
            );

            Assert.False(plan.IsRefused, plan.Why);
        });

    private static async Task RemoveAsync(MemoryCluster world, string node) =>
        await world
            .Nodes["a"]
            .Group()
            .Roster.ChangeAsync(
                new MembersRequest(MembershipChange.None.Remove(world.Nodes[node].Id)),
                cancellation: Token
            );

    private static Task<TransferResult> TransferAsync(MemoryCluster world, string target) =>
        world.Nodes["a"].Group().TransferLeadershipAsync(world.Nodes[target].Id, cancellation: Token);

    private static async Task ChangeAsync(MemoryCluster world, MembershipChange change) =>
        await world.Nodes["a"].Group(Second).Roster.ChangeNowAsync(new MembersRequest(change) { Force = true });

    // A voter without a state machine for the group receives none of its entries.
    private static async Task StartAsync(MemoryCluster world, string lagging, string halted = "")
    {
        world.Others = (name, _) => name == lagging ? null : new TestMachine { Poison = name == halted ? "x" : null };
        world.Configure = static (name, options) => (options.Name, options.DependentGroup) = (name, Second);
        await world.StartThreeAsync();
        GraftGroup second = await world.Nodes["a"].CreateGroupAsync(Second, cancellation: Token);
        await second.WriteAsync("x"u8.ToArray(), cancellation: Token);
        if (second.Leader != world.Nodes["a"].Id)
        {
            await second.TransferLeadershipAsync(world.Nodes["a"].Id, cancellation: Token);
        }

        await world.World.DelayAsync(TimeSpan.FromSeconds(30));
    }
}
