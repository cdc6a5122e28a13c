using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Every allowed timeout can start a cluster.</summary>
[Trait("Tier", "All")]
public sealed class StartupTimeoutTests
{
    private static readonly WriteOptions Soon = new() { Timeout = TimeSpan.FromSeconds(2) };

    [Theory]
    [InlineData(50, 10_000)]
    [InlineData(500, 100)]
    [InlineData(15_000, 10_000)]
    [InlineData(60_000, 10_000)]
    [InlineData(60_000, 100)]
    public void A_cluster_bootstraps_restarts_and_grows(int electionMilliseconds, int defaultMilliseconds) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = (_, options) =>
            {
                options.ElectionTimeout = TimeSpan.FromMilliseconds(electionMilliseconds);
                options.DefaultTimeout = TimeSpan.FromMilliseconds(defaultMilliseconds);
                options.Groups.Add(new GroupId(2));
            };

            await MemoryCluster.WriteAsync(await world.StartAsync("a"), "bootstrapped", Soon);
            await world.StopAsync("a");
            await MemoryCluster.WriteAsync(await world.StartAsync("a"), "restarted", Soon);
            await world.StartAsync("b", "a");
            await MemoryCluster.WriteAsync(await world.StartAsync("c", "a"), "joined", Soon);

            Assert.Equal(3, world.Machines["a"].Applied.Count);
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_cluster_bootstraps_although_one_flush_takes_a_minute(int slowFlush) =>
        MemoryCluster.Play(async world =>
        {
            int flushes = 0;
            world.FlushTime = _ => ++flushes == slowFlush ? TimeSpan.FromMinutes(1) : TimeSpan.FromMilliseconds(1);
            world.Others = static (_, _) => new TestMachine();
            world.Configure = static (_, options) => options.Groups.Add(new GroupId(2));

            GraftNode node = await world.StartAsync("a");

            Assert.True(flushes >= slowFlush, $"The start needed only {flushes} flushes.");
            await MemoryCluster.WriteAsync(node, "bootstrapped", Soon);
            Assert.Single(world.Machines["a"].Applied);
        });

    [Fact]
    public void A_restarted_voter_that_is_not_alone_waits_for_the_election_timeout() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.ElectionTimeout = TimeSpan.FromMinutes(1);
            await world.StartThreeAsync();
            await world.StopAsync("c");
            await world.StopAsync("b");
            await world.StopAsync("a");

            await world.StartThreeAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(45));

            Assert.DoesNotContain(world.Nodes.Values, static node => node.Group().IsLeader);
            await MemoryCluster.WriteAsync(
                world.Nodes["a"],
                "x",
                new WriteOptions { Timeout = TimeSpan.FromMinutes(2) }
            );
        });
}
