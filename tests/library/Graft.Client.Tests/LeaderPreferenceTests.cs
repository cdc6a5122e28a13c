using System.Text;
using Graft.Tests;

namespace Graft.Client.Tests;

/// <summary>A follower serves a linearizable or lease read only after a round trip to the leader.</summary>
public sealed class LeaderPreferenceTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_that_only_reads_moves_to_the_leader_and_follows_a_transfer(bool usesLease) =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world);
            ReadConsistency level = usesLease ? ReadConsistency.Lease : ReadConsistency.Linearizable;

            List<string> before = await ReadForThreeSecondsAsync(world, client, level);
            await world.Leader.Group().TransferLeadershipAsync(world.Nodes["c"].Id, default, CancellationToken.None);
            List<string> after = await ReadForThreeSecondsAsync(world, client, level);

            Assert.Equal(("b", "a", "c"), (before[0], before[^1], after[^1]));
        });

    [Fact]
    public void A_linearizable_read_uses_the_open_connection_to_the_leader() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world);
            await client.SayAsync("x");
            await FindServerAsync(client, ReadConsistency.LocalAt(world.Nodes["b"].Id));

            Assert.Equal("a", await FindServerAsync(client, ReadConsistency.Linearizable));
        });

    [Fact]
    public void Local_reads_stay_on_a_follower() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world);

            List<string> servers = await ReadForThreeSecondsAsync(world, client, ReadConsistency.Local);

            Assert.Equal(["b"], servers.Distinct());
        });

    [Fact]
    public void A_leader_that_the_client_cannot_reach_delays_no_read() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world);
            world.Network.Cut("client", "a");
            TimeSpan began = world.World.Time.Elapsed;

            List<string> servers = await ReadForThreeSecondsAsync(world, client, ReadConsistency.Linearizable);

            Assert.Equal(["b"], servers.Distinct());
            Assert.InRange((world.World.Time.Elapsed - began).TotalSeconds, 3, 3.9);
        });

    [Fact]
    public void A_leader_that_the_client_cannot_reach_does_not_delay_disposal() =>
        MemoryCluster.Play(async world =>
        {
            GraftClient client = await StartAsync(world);
            world.Network.Cut("client", "a");
            for (int i = 0; i < 10; i++)
            {
                await FindServerAsync(client, ReadConsistency.Linearizable);
            }

            await world.World.DelayAsync(Pause);
            TimeSpan began = world.World.Time.Elapsed;

            await client.DisposeAsync();

            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, Pause);
        });

    [Fact]
    public void A_client_moves_to_the_leader_once_it_is_reachable() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world);
            world.Network.Cut("client", "a");
            await ReadForThreeSecondsAsync(world, client, ReadConsistency.Lease);

            world.Network.Heal("client", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            List<string> servers = await ReadForThreeSecondsAsync(world, client, ReadConsistency.Lease);

            Assert.Equal("a", servers[^1]);
        });

    // Node "a" is the leader, and the client knows only node "b".
    private static async Task<GraftClient> StartAsync(MemoryCluster world)
    {
        world.Around = static (name, machine) => new BoundMachine(name, machine);
        await world.StartThreeAsync();
        Assert.Equal("a", world.NameOfLeader());
        return world.Client("b");
    }

    private static async Task<List<string>> ReadForThreeSecondsAsync(
        MemoryCluster world,
        GraftClient client,
        ReadConsistency level
    )
    {
        List<string> servers = [];
        for (int i = 0; i < 30; i++)
        {
            servers.Add(await FindServerAsync(client, level));
            await world.World.DelayAsync(Pause);
        }

        return servers;
    }

    private static async Task<string> FindServerAsync(GraftClient client, ReadConsistency level) =>
        Encoding.UTF8.GetString(
            (await client.QueryAsync("?"u8.ToArray(), level, default, CancellationToken.None)).Answer.Span
        );
}
