using Graft.Consensus;

namespace Graft.Tests;

/// <summary>A busy group saves turns and maintenance, but callers and deadlines don't wait for either.</summary>
public sealed class RoutineTurnTests
{
    [Fact]
    public void A_follower_publishes_an_applied_batch_without_a_turn() => TestCluster.Play(nodes: 3, async cluster =>
        {
            (TestNode leader, TestNode follower) = await StartAsync(cluster);
            var gate = new TaskCompletionSource();
            follower.Machine.Gate = gate.Task;
            await leader.WriteAsync("y");
            await cluster.UntilAsync(() => follower.Actor.Commit == leader.Actor.Commit);
            cluster.Isolate(follower);
            await cluster.DelayAsync(2);
            long turns = follower.Actor.Turns;

            gate.SetResult();
            await cluster.DelayAsync(1);
            (long Turns, LogIndex Applied) atOnce = (follower.Actor.Turns, follower.Actor.Applied);
            await cluster.DelayAsync(80);

            Assert.Equal((turns, leader.Actor.Applied), atOnce);
            Assert.Equal(leader.Actor.Applied, follower.Actor.Processed);
        });

    [Fact]
    public void A_read_on_a_follower_does_not_wait_for_the_next_turn() => TestCluster.Play(nodes: 3, async cluster =>
        {
            (TestNode leader, TestNode follower) = await StartAsync(cluster);
            var gate = new TaskCompletionSource();
            follower.Machine.Gate = gate.Task;
            await leader.WriteAsync("y");
            await cluster.UntilAsync(() => follower.Actor.Commit == leader.Actor.Commit);
            cluster.Isolate(follower);
            Task<string> read = follower.ReadAsync(ReadConsistency.AtLeast(leader.Actor.Applied));
            await cluster.DelayAsync(2);

            gate.SetResult();
            await cluster.DelayAsync(1);

            Assert.True(read.IsCompletedSuccessfully);
        });

    [Fact]
    public void A_late_acknowledgement_takes_no_turn_and_still_gets_a_commit_notice() =>
        TestCluster.Play(nodes: 3, async cluster =>
        {
            (TestNode leader, TestNode follower) = await StartAsync(cluster);
            var late = new List<Message>();
            cluster.Catches = message =>
            {
                bool isLate = message.Kind == MessageKind.AppendEntriesReply && message.From == follower.Id;
                late.AddRange(isLate ? [message] : []);
                return isLate || message.Kind == MessageKind.HeartbeatReply;
            };
            await leader.WriteAsync("y");
            await cluster.DelayAsync(1);
            long turns = leader.Actor.Turns;

            TestCluster.Hand(leader, Assert.Single(late));
            await cluster.DelayAsync(1);
            long taken = leader.Actor.Turns - turns;
            await cluster.DelayAsync(6);

            Assert.Equal(0, taken);
            Assert.Equal(leader.Actor.Commit, follower.Actor.Commit);
        });

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    [InlineData(14)]
    public void A_busy_leader_loses_its_token_as_early_as_an_idle_one(int loadAfterMs) =>
        Assert.InRange(TimeUntilTokenEnds(loadAfterMs) - TimeUntilTokenEnds(loadAfterMs: null), -2, 0);

    [Fact]
    public void The_heartbeats_of_all_groups_are_due_at_two_times_in_each_interval()
    {
        var options = new RaftOptions
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 1,
        };
        var phases = new HashSet<long>();

        for (int startMs = 0; startMs < 50; startMs++)
        {
            Instant now = new Instant(0) + TimeSpan.FromMilliseconds(startMs);
            var core = new RaftCore(options, RestoredState.Founding(Membership.Of(1)), now) { AlignsHeartbeats = true };
            for (int step = 0; step < 8; step++)
            {
                core.Tick(now);
                while (core.TakeReady(now) is { Persist: { } order })
                {
                    core.Persisted(order.Receipt, now);
                }

                Assert.True(core.Role != Role.Leader || core.NextDeadline - now <= options.Heartbeat);
                now = core.NextDeadline;
            }

            phases.Add(now.Ticks % options.Heartbeat.Ticks);
        }

        Assert.Equal([0, options.Heartbeat.Ticks / 2], phases.Order());
    }

    // Isolates the leader, which then gets a write every millisecond if there is load.
    private static int TimeUntilTokenEnds(int? loadAfterMs)
    {
        int elapsed = 0;
        TestCluster.Play(nodes: 3, async cluster =>
        {
            (TestNode leader, _) = await StartAsync(cluster);
            CancellationToken token = leader.Actor.LeadershipToken;
            cluster.Isolate(leader);
            for (; !token.IsCancellationRequested; elapsed++)
            {
                _ = elapsed >= loadAfterMs ? leader.WriteAsync("y") : null;
                await cluster.DelayAsync(1);
            }
        });
        return elapsed;
    }

    // Returns just after a heartbeat, so that the next one doesn't cause a turn during the test.
    private static async Task<(TestNode Leader, TestNode Follower)> StartAsync(TestCluster cluster)
    {
        await cluster.StartAllAsync();
        await cluster.Leader.WriteAsync("x");
        await cluster.DelayAsync(200);
        var beat = new TaskCompletionSource();
        cluster.Catches = message =>
        {
            _ = message.Kind == MessageKind.Heartbeat && beat.TrySetResult();
            return false;
        };
        await beat.Task;
        await cluster.DelayAsync(3);
        return (cluster.Leader, cluster.Nodes.First(node => node != cluster.Leader));
    }
}
