using Graft.Consensus;
using Graft.Network;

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

            await group.Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Demote(world.Nodes["a"].Id)));

            Assert.Equal(world.Nodes[current].Id, group.Leader);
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

    // A voter without a state machine for the group receives none of its entries.
    private static async Task StartAsync(MemoryCluster world, string lagging)
    {
        world.Others = (name, _) => name == lagging ? null : new TestMachine();
        world.Configure = static (_, options) => options.DependentGroup = Second;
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
