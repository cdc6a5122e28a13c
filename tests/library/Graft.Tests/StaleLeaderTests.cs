using Graft.Consensus;

namespace Graft.Tests;

/// <summary>
/// Scenarios in which a node loses its whole log, including the term in which it voted and acknowledged entries.
/// </summary>
[Trait("Tier", "All")]
public sealed class StaleLeaderTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stale_leader_overwrites_no_commit(bool isLogLost) => TestCluster.Play(3, async cluster =>
        {
            var clock = new SleepingTime(cluster.World.Time);
            TestNode old = cluster.Nodes[0];
            old.Time = clock;
            await cluster.StartAllAsync();
            await cluster.UntilLeaderAsync();
            Assert.Equal(old, cluster.Leader);
            Assert.Equal("1:before", await old.WriteAsync("before"));
            await cluster.DelayAsync(100);

            // Suspend the old leader: it receives no messages and its timers do not fire.
            clock.Sleep();
            cluster.Isolate(old);
            await cluster.UntilAsync(() =>
                cluster.Nodes.Any(node => node != old && node.Actor.View.Role == Role.Leader)
            );
            TestNode next = cluster.Nodes.Single(node => node != old && node.Actor.View.Role == Role.Leader);
            TestNode follower = cluster.Nodes.Single(node => node != old && node != next);
            Assert.Equal("2:of the next leader", await next.WriteAsync("of the next leader"));
            await cluster.DelayAsync(1000);

            // The follower loses its log, the next leader is isolated, and the old leader resumes.
            cluster.Isolate(next);
            await follower.StopAsync();
            if (isLogLost)
            {
                follower.LoseLog();
            }

            follower.Start(isFounder: false);
            cluster.Cut(old.Id, follower.Id, isCut: false);
            clock.Wake();

            await Assert.ThrowsAnyAsync<GraftException>(() =>
                old.WriteAsync("of the old leader", new WriteOptions { Timeout = TimeSpan.FromSeconds(20) })
            );
            if (isLogLost)
            {
                await Assert.ThrowsAnyAsync<GraftException>(() => old.ReadAsync(ReadConsistency.Linearizable));
            }
            else
            {
                // Two of the three nodes form a quorum with all entries, so writes continue.
                await cluster.DelayAsync(5000);
                Assert.Equal("3:meanwhile", await cluster.Leader.WriteAsync("meanwhile"));
            }

            // Once the partition heals, all three have the entry that the next leader acknowledged.
            cluster.Isolate(next, isCut: false);
            cluster.Isolate(old, isCut: false);
            await cluster.DelayAsync(10_000);
            await cluster.Leader.WriteAsync("after");
            await cluster.UntilAsync(() => cluster.Nodes.All(static node => node.Machine.Applied.Contains("after")));
            Assert.All(cluster.Nodes, static node => Assert.Equal("of the next leader", node.Machine.Applied[1]));
        });

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(5, true)]
    public void A_node_that_lost_its_log_counts_again_soon_after_it_hears_a_leader(int nodes, bool isNextLeader) =>
        TestCluster.Play(nodes, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.UntilLeaderAsync();
            await cluster.Leader.WriteAsync("before");
            TestNode damaged = cluster.Nodes.First(node => node != cluster.Leader);
            await damaged.StopAsync();
            damaged.LoseLog();
            if (isNextLeader)
            {
                // The others elect a new leader while this node is down.
                TestNode gone = cluster.Leader;
                await gone.StopAsync();
                gone.Start(isFounder: false);
            }

            damaged.Start(isFounder: false);

            // There are no writes meanwhile: an idle group must be repaired too.
            await cluster.UntilAsync(() =>
                damaged.IsRunning && damaged.Actor.View.Leader is not null && damaged.Machine.Applied.Count == 1
            );
            await cluster.DelayAsync(5000);
            Assert.False((await damaged.Actor.StatusAsync()).IsRepairing);

            // From now on the repaired node is needed for a quorum.
            TestNode leader = cluster.Leader;
            foreach (
                TestNode other in cluster
                    .Nodes.Where(node => node != leader && node != damaged)
                    .Take((nodes - 1) / 2)
                    .ToArray()
            )
            {
                await other.StopAsync();
            }

            Assert.Equal("2:after", await leader.WriteAsync("after"));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_lost_log_is_repaired_with_a_witness(bool isNextLeader) =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (name, options) =>
                options.JoinAs = name == "c" ? MemberKind.Witness : MemberKind.Voter;
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "before");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            string leader = world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;
            string damaged = leader == "a" ? "b" : "a";
            await world.StopAsync(damaged);
            foreach (string file in world.Disks[damaged].ListFiles("log"))
            {
                world.Disks[damaged].Delete($"log/{file}");
            }

            if (isNextLeader)
            {
                // The leader is re-elected by its own vote and the witness's, and has committed nothing in its new
                // term.
                await world.StopAsync(leader);
                await world.StartAsync(leader);
            }

            await world.StartAsync(damaged, leader);
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal("before", Assert.Single(world.Machines[damaged].Applied));
            Assert.False((await world.Nodes[damaged].StatusAsync()).Groups[0].Raft!.IsRepairing);
            await world.StopAsync("c");
            await MemoryCluster.WriteAsync(world.Nodes[leader], "after");
        });

    private sealed class SleepingTime(TimeProvider time) : TimeProvider
    {
        private readonly List<Action> _missed = [];
        private bool _sleeps;

        public override long TimestampFrequency => time.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(
                given =>
                {
                    if (_sleeps)
                    {
                        _missed.Add(() => callback(given));
                    }
                    else
                    {
                        callback(given);
                    }
                },
                state,
                dueTime,
                period
            );

        internal void Sleep() => _sleeps = true;

        internal void Wake()
        {
            _sleeps = false;
            _missed.ForEach(static missed => missed());
            _missed.Clear();
        }
    }
}
