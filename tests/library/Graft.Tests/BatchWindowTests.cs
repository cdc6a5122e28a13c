using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests when a leader proposes writes that arrive while earlier entries are still in flight.</summary>
public sealed class BatchWindowTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(5);

    [Fact]
    public void Writes_that_arrive_during_a_batch_are_proposed_together() =>
        Play(
            async (cluster, sent) =>
            {
                Task first = cluster.Leader.WriteAsync("first");
                await cluster.DelayAsync(1);
                Task second = cluster.Leader.WriteAsync("second");
                await sent.PassTurnsAsync();
                Task third = cluster.Leader.WriteAsync("third");

                await Task.WhenAll(first, second, third);

                Assert.Equal([1, 2], sent.Appends.Select(static append => append.Count));
                Assert.True(sent.TimeBetween(0, 1) < Patience, "It waited for the clock and not for the commit.");
            }
        );

    [Fact]
    public void Queued_writes_are_proposed_after_5_ms_without_a_commit() =>
        Play(
            async (cluster, sent) =>
            {
                sent.HoldsAnswers = true;
                Task first = cluster.Leader.WriteAsync("first");
                await cluster.DelayAsync(1);
                Task second = cluster.Leader.WriteAsync("second");

                await cluster.UntilAsync(() => sent.Appends.Count == 2);

                Assert.InRange(sent.TimeBetween(0, 1), Patience, Patience * 1.5);
                sent.HoldsAnswers = false;
                await Task.WhenAll(first, second);
            }
        );

    [Fact]
    public void An_earlier_batch_timer_does_not_affect_the_next_one() =>
        Play(
            async (cluster, sent) =>
            {
                // The second write waits for the first, which leaves a stale timer with nothing waiting on it.
                List<Task> writes = [cluster.Leader.WriteAsync("first")];
                await cluster.DelayAsync(1);
                writes.Add(cluster.Leader.WriteAsync("second"));
                await cluster.UntilAsync(() => sent.Appends.Count == 2);
                sent.HoldsAnswers = true;
                writes.Add(cluster.Leader.WriteAsync("third"));

                await cluster.UntilAsync(() => sent.Appends.Count == 3);

                Assert.InRange(sent.TimeBetween(1, 2), Patience, Patience * 1.5);
                sent.HoldsAnswers = false;
                await Task.WhenAll(writes);
            }
        );

    [Fact]
    public void With_long_commits_the_next_batch_follows_once_one_node_has_the_last() =>
        Play(
            async (cluster, sent) =>
            {
                SlowDown(cluster, leader: 2, followers: 20);
                for (int i = 0; i < 5; i++)
                {
                    await cluster.Leader.WriteAsync("they learn");
                }

                sent.Appends.Clear();
                Task first = cluster.Leader.WriteAsync("first");
                await sent.PassTurnsAsync();
                Task second = cluster.Leader.WriteAsync("second");
                await Task.WhenAll(first, second);

                Assert.InRange(sent.TimeBetween(0, 1), TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(4));
            }
        );

    [Fact]
    public void With_long_commits_a_queued_write_is_proposed_after_5_ms_although_no_node_has_the_last_batch() =>
        Play(
            async (cluster, sent) =>
            {
                SlowDown(cluster, leader: 20, followers: 20);
                for (int i = 0; i < 5; i++)
                {
                    await cluster.Leader.WriteAsync("they learn");
                }

                sent.Appends.Clear();
                Task first = cluster.Leader.WriteAsync("first");
                await cluster.DelayAsync(1);
                Task second = cluster.Leader.WriteAsync("second");
                await Task.WhenAll(first, second);

                Assert.InRange(sent.TimeBetween(0, 1), Patience, Patience * 1.5);
            }
        );

    [Fact]
    public void Commit_latency_is_measured_under_continuous_writes() =>
        Play(
            async (cluster, sent) =>
            {
                SlowDown(cluster, leader: 0, followers: 20);
                var writes = new List<Task>();
                for (int i = 0; i < 400; i++)
                {
                    writes.Add(cluster.Leader.WriteAsync("x"));
                    await cluster.DelayAsync(1);
                    if (i == 300)
                    {
                        sent.Appends.Clear();
                    }
                }

                // About one batch per millisecond, not one per 5 ms.
                Assert.InRange(sent.Appends.Count, 60, 100);
                await Task.WhenAll(writes);
            }
        );

    private static void SlowDown(TestCluster cluster, int leader, int followers)
    {
        foreach (TestNode node in cluster.Nodes)
        {
            node.FlushTime = TimeSpan.FromMilliseconds(node == cluster.Leader ? leader : followers);
        }
    }

    private static void Play(Func<TestCluster, SentAppends, Task> story) => TestCluster.Play(3, async cluster =>
        {
            // Keeps other timers from waking the leader soon: commit notifications go out after 1/100 of this timeout.
            cluster.Nodes.ForEach(static node => node.ElectionTimeout = TimeSpan.FromSeconds(5));
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("before");

            // Wait until no commit notification or heartbeat reply is in flight.
            await cluster.UntilAsync(() => cluster.Nodes.TrueForAll(static node => node.Machine.Applied.Count == 1));
            await story(cluster, new SentAppends(cluster));
        });

    /// <summary>Records the appends that the leader sends to one follower, with their times.</summary>
    private sealed class SentAppends
    {
        private readonly TestCluster _cluster;
        private readonly NodeId _follower;

        internal SentAppends(TestCluster cluster)
        {
            _cluster = cluster;
            _follower = cluster.Nodes.First(node => node != cluster.Leader).Id;
            cluster.Catches = Catch;
        }

        internal List<(int Count, TimeSpan At)> Appends { get; } = [];

        /// <summary>Whether to drop append replies, so that the leader commits nothing.</summary>
        internal bool HoldsAnswers { get; set; }

        internal TimeSpan TimeBetween(int first, int second) => Appends[second].At - Appends[first].At;

        /// <summary>Lets all ready work run without advancing to the next millisecond.</summary>
        internal async Task PassTurnsAsync()
        {
            for (int i = 0; i < 50; i++)
            {
                await Task.Yield();
            }
        }

        private bool Catch(Message message)
        {
            if (message.Kind == MessageKind.AppendEntries && message.EntryCount > 0 && message.To == _follower)
            {
                Appends.Add(((int)message.EntryCount, _cluster.World.Time.Elapsed));
            }

            return HoldsAnswers && message.Kind == MessageKind.AppendEntriesReply;
        }
    }
}
