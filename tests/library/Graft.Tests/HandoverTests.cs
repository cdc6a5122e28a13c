namespace Graft.Tests;

/// <summary>
/// A planned leadership transfer delays writes by a few round trips, never by a timeout or heartbeat interval. Losing a
/// leader costs an election.
/// </summary>
[Trait("Tier", "All")]
public sealed class HandoverTests
{
    // The simulated network has no latency, so any gap is caused by a timer. The heartbeat interval is 50 ms.
    private static readonly TimeSpan GapMax = TimeSpan.FromMilliseconds(10);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_transfer_does_not_stall_writes(ulong seed) =>
        Play(seed, async world =>
            await world.Leader.Group().TransferLeadershipAsync(null, default, CancellationToken.None)
        );

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_graceful_leader_stop_does_not_stall_writes(ulong seed) =>
        Play(seed, async world =>
            await world.StopAsync(world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key)
        );

    // The next leader has not yet talked to the restarted node, and needs it as soon as the old leader stops.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_graceful_leader_stop_after_a_peer_restart_does_not_stall_writes(ulong seed) =>
        Play(
            seed,
            async world => await world.StopAsync(world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key),
            before: async world =>
            {
                // Make every node lead once, so that each has connected to the others.
                foreach (GraftNode node in world.Nodes.Values.Where(static node => !node.Group().IsLeader).ToArray())
                {
                    await node.Group().TransferLeadershipAsync(node.Id, default, CancellationToken.None);
                }

                string away = world.Nodes.First(static pair => !pair.Value.Group().IsLeader).Key;
                await world.StopAsync(away);
                await world.World.DelayAsync(TimeSpan.FromSeconds(20));
                await world.StartAsync(away, [.. world.Nodes.Keys]);
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            }
        );

    // Four sequential fsyncs: the last commands, the candidate's vote, another node's vote, and the new leader's first
    // entry.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void On_slow_disks_a_transfer_costs_a_few_fsyncs(ulong seed) =>
        Play(
            seed,
            async world => await world.Leader.Group().TransferLeadershipAsync(null, default, CancellationToken.None),
            flush: TimeSpan.FromMilliseconds(10)
        );

    /// <summary>
    /// A follower waits one to two election timeouts before it campaigns, and as long again after a split vote.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Writes_resume_within_a_few_election_timeouts_of_a_leader_crash(ulong seed) =>
        Play(
            seed,
            async world =>
            {
                string leader = world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;
                world.Silence(leader);
                await world.StopAsync(leader);
            },
            gapMax: new NodeOptions().ElectionTimeout * 4
        );

    private static void Play(
        ulong seed,
        Func<MemoryCluster, Task> handOver,
        TimeSpan flush = default,
        Func<MemoryCluster, Task>? before = null,
        TimeSpan? gapMax = null
    ) =>
        MemoryCluster.Play(
            async world =>
            {
                world.FlushTime = _ => flush;
                await world.StartThreeAsync();
                await (before?.Invoke(world) ?? Task.CompletedTask);
                bool isOver = false;
                TimeSpan gap = TimeSpan.Zero;
                TimeSpan last = world.World.Time.Elapsed;
                Task[] writers = [.. world.Nodes.ToArray().Select(pair => WriteOnAsync(pair.Key, pair.Value))];
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(50));
                gap = TimeSpan.Zero;
                Consensus.NodeId leader = world.Leader.Id;

                await handOver(world);

                await world.World.UntilAsync(
                    () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                    "another node leads"
                );
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(150));
                isOver = true;
                foreach (Task writer in writers)
                {
                    await writer;
                }

                Assert.NotEqual(leader, world.Leader.Id);
                Assert.True(gap < (gapMax ?? GapMax) + (flush * 6), $"{gap.TotalMilliseconds} ms without writes.");

                async Task WriteOnAsync(string name, GraftNode node)
                {
                    while (!isOver && world.Nodes.ContainsKey(name))
                    {
                        try
                        {
                            await MemoryCluster.WriteAsync(node, "x");
                            TimeSpan now = world.World.Time.Elapsed;
                            (gap, last) = (now - last > gap ? now - last : gap, now);
                        }
                        catch (GraftException) when (!world.Nodes.ContainsKey(name))
                        {
                            // The node that this writer uses is being stopped.
                            return;
                        }
                        catch (UnknownOutcomeException) when (gapMax is not null)
                        {
                            // The write was in flight to the killed leader.
                        }

                        await world.World.DelayAsync(TimeSpan.FromMilliseconds(1));
                    }
                }
            },
            seed
        );
}
