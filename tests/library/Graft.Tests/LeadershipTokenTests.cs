using Graft.Consensus;

namespace Graft.Tests;

/// <summary>At most one node of a group holds a live <see cref="GraftGroup.Leadership"/> token.</summary>
public sealed class LeadershipTokenTests
{
    [Fact]
    public void Delayed_replies_do_not_extend_the_token() => TestCluster.Play(nodes: 3, async cluster =>
        {
            TestNode old = await StartAsync(cluster);
            var delayed = new Queue<Message>();
            cluster.Catches = message => message.To == old.Id && Keep(delayed, message);
            await cluster.DelayAsync(400);

            // The followers receive nothing more, while their delayed replies reach the leader one by one.
            cluster.Catches = message => message.From == old.Id || message.To == old.Id;
            for (int i = 0; i < 2000 && !cluster.Nodes.Exists(node => node != old && HasToken(node)); i++)
            {
                if (i % 100 == 0 && delayed.TryDequeue(out Message first) && delayed.TryDequeue(out Message second))
                {
                    TestCluster.Hand(old, first);
                    TestCluster.Hand(old, second);
                }

                await cluster.DelayAsync(1);
            }

            Assert.NotSame(old, Assert.Single(cluster.Nodes, HasToken));
            Assert.False(old.Actor.IsLeader);
        });

    [Fact]
    public void The_token_ends_before_the_target_of_a_transfer_can_win() => TestCluster.Play(nodes: 3, async cluster =>
        {
            TestNode old = await StartAsync(cluster);
            TestNode target = cluster.Nodes[1];
            CancellationToken token = old.Actor.LeadershipToken;
            cluster.Catches = message => message.To == old.Id;

            _ = old.Actor.TransferAsync(target.Id, TimeSpan.FromSeconds(1));
            await target.Actor.LeadAsync(CancellationToken.None);

            Assert.True(token.IsCancellationRequested);
            Assert.Equal((false, false, true), (HasToken(old), old.Actor.IsLeader, old.Actor.IsElected));
        });

    [Fact]
    public void After_a_failed_transfer_there_is_a_new_token_that_a_late_TimeoutNow_cannot_overlap() =>
        TestCluster.Play(nodes: 3, async cluster =>
        {
            TestNode old = await StartAsync(cluster);
            TestNode target = cluster.Nodes[1];
            var delayed = new Queue<Message>();
            cluster.Catches = message => message.Kind == MessageKind.TimeoutNow && Keep(delayed, message);
            TransferResult result = await old.Actor.TransferAsync(target.Id, TimeSpan.FromMilliseconds(200));
            await old.Actor.LeadAsync(CancellationToken.None);

            cluster.Catches = message => message.To == old.Id;
            TestCluster.Hand(target, delayed.Dequeue());
            await cluster.DelayAsync(100);

            Assert.Equal(TransferOutcome.TimedOut, result.Outcome);
            Assert.Same(old, Assert.Single(cluster.Nodes, HasToken));
        });

    [Fact]
    public void The_target_has_its_token_when_a_transfer_succeeds() => TestCluster.Play(nodes: 3, async cluster =>
        {
            TestNode old = await StartAsync(cluster);
            TestNode target = cluster.Nodes[1];

            TransferResult result = await old.Actor.TransferAsync(target.Id, TimeSpan.FromSeconds(1));

            Assert.Equal(TransferOutcome.Succeeded, result.Outcome);
            Assert.Same(target, Assert.Single(cluster.Nodes, HasToken));
        });

    [Fact]
    public void A_new_leader_has_its_token_as_soon_as_IsLeader_is_true() => TestCluster.Play(nodes: 3, async cluster =>
        {
            TestNode old = await StartAsync(cluster);
            TestNode target = cluster.Nodes[1];
            cluster.Catches = message =>
                message.To == target.Id && message.Kind is MessageKind.AppendEntriesReply or MessageKind.HeartbeatReply;

            _ = old.Actor.TransferAsync(target.Id, TimeSpan.FromSeconds(1));
            await cluster.UntilAsync(() => target.Actor.View.Role == Role.Leader);
            Assert.Equal((false, false), (target.Actor.IsLeader, HasToken(target)));

            cluster.Catches = null;
            await cluster.UntilAsync(() => target.Actor.IsLeader);
            Assert.True(HasToken(target));
        });

    [Theory]
    [InlineData(0)]
    [InlineData(20)] // The group is quiescent by then, if the timeouts allow it.
    public void The_token_ends_before_followers_with_a_shorter_election_timeout_elect_another_leader(int idleSeconds) =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (name, options) =>
                options.ElectionTimeout = TimeSpan.FromMilliseconds(name == "a" ? 2000 : 500);
            await world.StartThreeAsync();
            CancellationToken token = await world.Nodes["a"].Group().LeadAsync(CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(idleSeconds));
            Assert.False(token.IsCancellationRequested);

            world.Silence("a");
            await world.World.UntilAsync(
                () => world.Nodes["b"].Group().IsLeader || world.Nodes["c"].Group().IsLeader,
                "another node leads"
            );

            Assert.True(token.IsCancellationRequested);
        });

    [Theory] // The counterexample restart-forgets-longer-timeout of tools/models/leases.runs.
    [InlineData(false)]
    [InlineData(true)]
    public void Followers_that_restart_with_a_shorter_election_timeout_keep_their_earlier_promise(bool isInterrupted) =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan timeout = TimeSpan.FromSeconds(10);
            world.Configure = (_, options) => options.ElectionTimeout = timeout;
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            CancellationToken token = await world.Nodes["a"].Group().LeadAsync(CancellationToken.None);

            world.Silence("a");
            timeout = TimeSpan.FromMilliseconds(500);
            await world.StopAsync("b");
            await world.StopAsync("c");
            if (isInterrupted)
            {
                using var cancellation = new CancellationTokenSource(timeout, world.World.Time);
                world.StartCancellation = cancellation.Token;
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
                    Task.WhenAll(world.StartAsync("b"), world.StartAsync("c"))
                );
                world.StartCancellation = CancellationToken.None;
            }

            await Task.WhenAll(world.StartAsync("b"), world.StartAsync("c"));
            await world.World.UntilAsync(
                () => world.Nodes["b"].Group().IsLeader || world.Nodes["c"].Group().IsLeader,
                "another node leads"
            );
            Assert.True(token.IsCancellationRequested, "Two nodes hold the token.");

            await world.StopAsync("b");
            Task<GraftNode> starting = world.StartAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.True(starting.IsCompletedSuccessfully, "Only the first start with the shorter timeout waits.");
        });

    [Fact]
    public void Interrupted_starts_with_a_shorter_election_timeout_add_up_their_waits() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.ElectionTimeout = TimeSpan.FromSeconds(10);
            await world.StartAsync("a");
            await world.StopAsync("a");
            world.Configure = null;

            await Assert.ThrowsAnyAsync<OperationCanceledException>(StartWithinSixSecondsAsync);
            await StartWithinSixSecondsAsync();

            async Task StartWithinSixSecondsAsync()
            {
                using var cancellation = new CancellationTokenSource(TimeSpan.FromSeconds(6), world.World.Time);
                world.StartCancellation = cancellation.Token;
                await world.StartAsync("a");
            }
        });

    private static async Task<TestNode> StartAsync(TestCluster cluster)
    {
        await cluster.StartAllAsync();
        await cluster.Leader.WriteAsync("x");
        await cluster.DelayAsync(100);
        return Assert.Single(cluster.Nodes, HasToken);
    }

    private static bool HasToken(TestNode node) => !node.Actor.LeadershipToken.IsCancellationRequested;

    private static bool Keep(Queue<Message> delayed, Message message)
    {
        delayed.Enqueue(message);
        return true;
    }
}
