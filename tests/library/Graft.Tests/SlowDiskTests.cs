using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>A slow disk costs a node its leadership but does not otherwise affect the cluster.</summary>
public sealed class SlowDiskTests
{
    private static readonly TimeSpan T = new NodeOptions().ElectionTimeout;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_leader_whose_disk_hangs_hands_over_and_writes_continue(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                string? hanging = null;
                world.FlushTime = name => name == hanging ? TimeSpan.FromHours(1) : TimeSpan.Zero;
                await world.StartThreeAsync();
                (string stalled, GraftNode before) = world.Nodes.Single(static pair => pair.Value.Group().IsLeader);
                string other = world.Nodes.Keys.First(name => name != stalled);
                await MemoryCluster.WriteAsync(world.Nodes[other], "before");

                hanging = stalled;
                TimeSpan began = world.World.Time.Elapsed;
                TimeSpan longest = TimeSpan.Zero;
                int written = 1;
                while (before.Group().IsLeader || written < 50)
                {
                    TimeSpan asked = world.World.Time.Elapsed;
                    Assert.Equal($"{++written}:x", await MemoryCluster.WriteAsync(world.Nodes[other], "x"));
                    longest = world.World.Time.Elapsed - asked > longest ? world.World.Time.Elapsed - asked : longest;
                    Assert.True(asked - began < T * 2.5, "It leads on.");
                    await world.World.DelayAsync(TimeSpan.FromMilliseconds(10));
                }

                Assert.NotEqual(before.Id, world.Leader.Id);
                Assert.True(longest < T / 5, $"A write took {longest.TotalMilliseconds} ms.");

                // Let the stalled node recover as a follower.
                hanging = null;
            },
            seed
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_slow_learner_is_reported_and_can_be_removed() =>
        MemoryCluster.Play(async world =>
        {
            var seen = new List<CatchUpProgress>();
            world.FlushTime = static name => name == "b" ? T * 1.2 : TimeSpan.Zero;
            world.Configure = (name, options) =>
                (options.JoinTimeout, options.JoinProgress) = (
                    TimeSpan.FromSeconds(30),
                    name == "b" ? new Steps(seen) : null
                );
            GraftNode founder = await world.StartAsync("a");
            bool isOver = false;
            Task writing = WriteOnAsync();

            IOException late = await Assert.ThrowsAsync<IOException>(() => world.StartAsync("b", "a"));

            NodeId slow = seen[^1].Member.Id;
            Assert.Contains("too slow", late.Message, StringComparison.Ordinal);
            Assert.Contains(seen, static step => step is { Phase: CatchUpPhase.TooSlow, IsEnd: true });
            Assert.False(founder.Group().Members.IsVoter(slow));
            await founder.Group().Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(slow)));
            Assert.Single(founder.Group().Members.Members.ToArray());
            isOver = true;
            await writing;

            async Task WriteOnAsync()
            {
                while (!isOver)
                {
                    await MemoryCluster.WriteAsync(founder, "x");
                    await world.World.DelayAsync(TimeSpan.FromMilliseconds(20));
                }
            }
        });

    private sealed class Steps(List<CatchUpProgress> seen) : IProgress<CatchUpProgress>
    {
        public void Report(CatchUpProgress value) => seen.Add(value);
    }
}
