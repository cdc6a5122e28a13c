namespace Graft.Tests;

/// <summary>The leadership token of a quiesced leader, which rests on pings instead of heartbeats.</summary>
public sealed class QuiescedTokenTests
{
    private static readonly string[] Followers = ["b", "c"];

    [Theory]
    [InlineData(1UL, 200)]
    [InlineData(2UL, 200)]
    [InlineData(3UL, 380)]
    public void The_token_ends_before_followers_whose_wake_up_is_delayed_elect_another_leader(ulong seed, int delay) =>
        MemoryCluster.Play(
            async world =>
            {
                CancellationToken token = await QuiesceAsync(world);

                // The followers wake up and still answer pings, but their own messages don't reach the leader.
                Array.ForEach(Followers, name => world.Network.Cut($"{name}-out", "a"));
                Task[] reads = [.. Followers.Select(name => WakeAsync(world.Nodes[name]))];
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(delay));
                Array.ForEach(Followers, name => world.Network.Cut("a-out", name));
                await world.World.UntilAsync(
                    () => Followers.Any(name => world.Nodes[name].Group().IsLeader),
                    "another node leads"
                );

                Assert.True(token.IsCancellationRequested);
                await Task.WhenAll(reads);
            },
            seed
        );

    [Fact]
    public void The_token_survives_wake_ups_that_reach_the_leader() =>
        MemoryCluster.Play(async world =>
        {
            CancellationToken token = await QuiesceAsync(world);

            for (int i = 0; i < 5; i++)
            {
                await Task.WhenAll(Followers.Select(name => WakeAsync(world.Nodes[name])));
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(4030));
            }

            Assert.False(token.IsCancellationRequested);
            Assert.True((await world.Nodes["a"].Group().StatusAsync()).Raft!.IsResting);
        });

    private static async Task<CancellationToken> QuiesceAsync(MemoryCluster world)
    {
        world.DialsAs = static host => $"{host}-out";
        await world.StartThreeAsync();
        CancellationToken token = await world.Nodes["a"].Group().LeadAsync(CancellationToken.None);
        await world.World.DelayAsync(TimeSpan.FromSeconds(10));
        Assert.True((await world.Nodes["a"].Group().StatusAsync()).Raft!.IsResting);
        return token;
    }

    private static async Task WakeAsync(GraftNode follower)
    {
        try
        {
            await MemoryCluster.ReadAsync(follower);
        }
        catch (ReadFailedException)
        {
            // The read only serves to wake the follower.
        }
    }
}
