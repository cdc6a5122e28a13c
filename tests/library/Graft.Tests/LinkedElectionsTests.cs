using Graft.Consensus;

namespace Graft.Tests;

public sealed class LinkedElectionsTests
{
    private static readonly GroupId Second = new(2);
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(3);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void One_election_decides_the_leader_of_both_groups(bool isQuiesced, bool hasLaggingSurvivor)
    {
        for (int seed = 1; seed <= 5; seed++)
        {
            TimeSpan idle = (ElectionTimeout * (isQuiesced ? 10 : 1)) + TimeSpan.FromMilliseconds(230 * seed);
            MemoryCluster.Play(
                async world =>
                {
                    await StartAsync(world, idle);

                    TimeSpan taken = await FailOverAsync(world, hasLaggingSurvivor ? Second : null);

                    Assert.Equal(world.Nodes["b"].Group(Second).Leader, world.Nodes["b"].Group().Leader);
                    Assert.InRange(taken / ElectionTimeout, 0, 1.55);
                },
                (ulong)seed
            );
        }
    }

    [Fact]
    public void The_default_group_elects_another_node_if_the_winner_lacks_its_entries() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, ElectionTimeout);
            await world.Nodes["a"].Group(Second).TransferLeadershipAsync(world.Nodes["c"].Id, cancellation: Token);

            TimeSpan taken = await FailOverAsync(world, GraftNode.DefaultGroup);

            Assert.Equal(world.Nodes["b"].Id, world.Nodes["b"].Group().Leader);
            Assert.InRange(taken / ElectionTimeout, 0, 3.05);
        });

    // Fails node a. Node c misses the last entry of the lagging group.
    private static async Task<TimeSpan> FailOverAsync(MemoryCluster world, GroupId? lagging)
    {
        GraftNode failed = world.Nodes["a"];
        if (lagging is { } id)
        {
            world.Network.Cut("a", "c");
            world.Network.Reset("a", "c");
            await failed.Group(id).WriteAsync("y"u8.ToArray(), cancellation: Token);
        }

        TimeSpan began = world.World.Time.Elapsed;
        world.Silence("a");
        GraftGroup[] groups = [world.Nodes["b"].Group(), world.Nodes["b"].Group(Second)];
        await world.World.UntilAsync(
            () => Array.TrueForAll(groups, group => group.Leader is { } leader && leader != failed.Id),
            "both groups have a new leader"
        );
        return world.World.Time.Elapsed - began;
    }

    private static async Task StartAsync(MemoryCluster world, TimeSpan idle)
    {
        world.Others = static (_, _) => new TestMachine();
        world.Configure = static (_, options) =>
            (options.DependentGroup, options.ElectionTimeout) = (Second, ElectionTimeout);
        await world.StartThreeAsync();
        GraftGroup second = await world.Nodes["a"].CreateGroupAsync(Second, cancellation: Token);
        await second.WriteAsync("x"u8.ToArray(), cancellation: Token);
        if (second.Leader != world.Nodes["a"].Id)
        {
            await second.TransferLeadershipAsync(world.Nodes["a"].Id, cancellation: Token);
        }

        await world.World.DelayAsync(idle);
    }
}
