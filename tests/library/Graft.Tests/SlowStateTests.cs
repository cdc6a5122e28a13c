namespace Graft.Tests;

/// <summary>Tests nodes whose log is up to date but whose state machine lags.</summary>
public sealed class SlowStateTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(10);

    [Fact]
    public void A_new_node_votes_once_its_state_has_the_data() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode founder = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(founder, "old");
            var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            world.Around = (name, machine) =>
            {
                machine.Gate = name == "b" ? gate.Task : null;
                return machine;
            };

            Task<GraftNode> joining = world.StartAsync("b", "a");
            await world.World.DelayAsync(Long);

            Assert.Equal(1, founder.Group().Members.Quorum.Incoming.Voters);
            Assert.Equal("2:new", await MemoryCluster.WriteAsync(founder, "new"));

            gate.SetResult();
            GraftNode joined = await joining;

            Assert.True(joined.Group().Members.IsVoter(joined.Id));
            Assert.Equal("old", world.Machines["b"].Applied[0]);
        });

    [Fact]
    public void Leadership_is_not_handed_to_a_node_whose_state_is_far_behind() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftGroup leader = world.Leader.Group();
            var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            world.Machines["b"].Gate = gate.Task;
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                leader.TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: TestContext.Current.CancellationToken)
            );

            Assert.Contains("would keep callers waiting", refused.Message, StringComparison.Ordinal);
            await leader.TransferLeadershipAsync(cancellation: default);
            Assert.True(world.Nodes["c"].Group().IsLeader);

            gate.SetResult();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.Nodes["c"].Group().TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: default);
            Assert.True(world.Nodes["b"].Group().IsLeader);
        });

    [Fact]
    public void A_node_whose_state_is_far_behind_leaves_an_election_to_others()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            MemoryCluster.Play(
                async world =>
                {
                    await world.StartThreeAsync();
                    var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    world.Machines["b"].Gate = gate.Task;
                    await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
                    await world.World.DelayAsync(TimeSpan.FromSeconds(1));

                    world.Silence("a");
                    await world.World.UntilAsync(() => world.Nodes["c"].Group().IsLeader, "c leads");

                    Assert.Equal("2:y", await MemoryCluster.WriteAsync(world.Nodes["c"], "y"));
                    gate.SetResult();
                    await world.StopAsync("a");
                },
                seed
            );
        }
    }
}
