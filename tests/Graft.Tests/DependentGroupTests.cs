using Graft.Consensus;
using Graft.Network;
using Graft.Tests.Machines;

namespace Graft.Tests;

/// <summary>Tests that leadership doesn't move to a voter that lags only in the dependent group.</summary>
public sealed class DependentGroupTests
{
    private static readonly GroupId Second = new(2);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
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
    [InlineData("b", "c")]
    [InlineData("c", "b")]
    public void A_demoted_leader_is_succeeded_by_the_voter_that_has_caught_up(string lagging, string current) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, lagging);
            GraftGroup group = world.Nodes[current].Group();
            var request = new MembersRequest(MembershipChange.None.Demote(world.Nodes["a"].Id));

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

            await group.Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Demote(world.Nodes["a"].Id)));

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
