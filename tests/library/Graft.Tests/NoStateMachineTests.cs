namespace Graft.Tests;

/// <summary>Tests an application without a state machine in its default group, and adding one later.</summary>
public sealed class NoStateMachineTests
{
    [Fact]
    public void A_node_without_a_state_machine_rejects_commands() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new NoStateMachine();
            await world.StartThreeAsync();

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                MemoryCluster.WriteAsync(world.Nodes["b"], "x")
            );

            Assert.Contains("Register one with AddGraft", refused.Message, StringComparison.Ordinal);
            Assert.All(world.Nodes.Values, static node => Assert.Null(node.Group().Halted));
        });

    [Fact]
    public void A_command_that_came_before_its_node_led_stays_out_of_the_log_too() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new NoStateMachine();
            await world.StartAsync("a");
            await world.StopAsync("a");
            GraftNode node = await world.StartAsync("a");
            Assert.False(node.Group().IsLeader);

            await Assert.ThrowsAsync<RejectedException>(() => MemoryCluster.WriteAsync(node, "x"));

            Assert.True(node.Group().IsLeader);
            Assert.Null(node.Group().Halted);
        });

    [Fact]
    public void A_state_machine_can_be_added_later() =>
        MemoryCluster.Play(async world =>
        {
            bool isNew = false;
            world.Around = (_, machine) => isNew ? machine : new NoStateMachine();
            world.TrailingEntries = 0;
            await world.StartThreeAsync();
            foreach (string name in (string[])["a", "b", "c"])
            {
                await world.Nodes[name].Group().TakeSnapshotAsync();
                await world.StopAsync(name);
            }

            isNew = true;
            GraftNode[] nodes = await ContextTasks.WhenAllAsync(
                ((string[])["a", "b", "c"]).Select(name => world.StartAsync(name)).ToArray()
            );

            Assert.Equal("1:x", await MemoryCluster.WriteAsync(nodes[2], "x"));
        });

    [Fact]
    public void LeadAsync_completes_when_the_node_becomes_leader() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string first = world.Nodes.Single(node => node.Value.Group().IsLeader).Key;
            Task<CancellationToken>[] others =
            [
                .. from node in world.Nodes
                where node.Key != first
                select node.Value.Group().LeadAsync(CancellationToken.None),
            ];
            CancellationToken leading = await world.Leader.Group().LeadAsync(CancellationToken.None);
            Assert.All(others, static waiting => Assert.False(waiting.IsCompleted));

            await world.StopAsync(first);

            Assert.True(leading.IsCancellationRequested);
            await world.World.UntilAsync(
                () => others.Count(static waiting => waiting.IsCompletedSuccessfully) == 1,
                "one leads"
            );
            Assert.False((await others.Single(static waiting => waiting.IsCompleted)).IsCancellationRequested);
        });

    [Fact]
    public void LeadAsync_fails_when_the_node_stops() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string follower = world.Nodes.First(node => !node.Value.Group().IsLeader).Key;
            GraftGroup group = world.Nodes[follower].Group();
            Task<CancellationToken> waiting = group.LeadAsync(CancellationToken.None);

            await world.StopAsync(follower);

            await Assert.ThrowsAsync<RejectedException>(() => waiting);
            await Assert.ThrowsAsync<RejectedException>(() => group.LeadAsync(CancellationToken.None));
        });
}
