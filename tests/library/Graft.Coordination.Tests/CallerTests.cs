using Graft.Client;
using Graft.Tests;

namespace Graft.Coordination.Tests;

/// <summary>Nodes host the coordination group without configuration, and all callers reach the same group.</summary>
public sealed class CallerTests
{
    [Fact]
    public void Members_and_programs_outside_of_the_cluster_call_the_same_group() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, group) => GraftCoordination.MachineOf(group);
            await world.StartThreeAsync();
            GraftCoordination member = GraftCoordination.Of(world.Nodes["b"], world.World.Time);
            await using GraftCoordination outside = GraftCoordination.Connect(
                new ClientOptions { Seeds = [MemoryCluster.At("c")] },
                new ClientSeams
                {
                    Network = world.Network.At("outside"),
                    Time = world.World.Time,
                    Seed = 1,
                }
            );

            FencingNumber first = await TickAsync(member);
            FencingNumber second = await TickAsync(outside);
            FencingNumber third = await TickAsync(member);

            Assert.True(first < second && second < third);
        });

    [Fact]
    public void A_node_without_coordination_works_in_a_mixed_cluster() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (name, group) => name == "c" ? null : GraftCoordination.MachineOf(group);
            await world.StartThreeAsync();
            await using GraftCoordination member = GraftCoordination.Of(world.Nodes["b"], world.World.Time);

            FencingNumber first = await TickAsync(member);
            await MemoryCluster.WriteAsync(world.Nodes["c"], "x");
            await world.StopAsync("c");
            await world.StartAsync("c");

            Assert.True(await TickAsync(member) > first);
            Assert.Equal("2:y", await MemoryCluster.WriteAsync(world.Nodes["c"], "y"));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_logs_if_the_cluster_lacks_coordination(bool hasBlocks) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = (_, group) => hasBlocks ? GraftCoordination.MachineOf(group) : null;
            await world.StartThreeAsync();
            var logger = new ListLogger<GraftCoordination>();
            await using var outside = GraftCoordination.Connect(
                new ClientOptions { Seeds = [MemoryCluster.At("c")] },
                new ClientSeams
                {
                    Network = world.Network.At("outside"),
                    Time = world.World.Time,
                    Seed = 1,
                },
                logger
            );

            if (hasBlocks)
            {
                await using GraftCoordination member = GraftCoordination.Of(world.Nodes["b"], world.World.Time);
                await TickAsync(member);
            }

            outside.Begin();
            await world.World.DelayAsync(TimeSpan.FromSeconds(8));

            Assert.Equal(
                hasBlocks ? [] : ["The cluster at c:4001"],
                logger.Texts.Select(static text => text.Split(" does not host")[0])
            );
        });

    private static async Task<FencingNumber> TickAsync(GraftCoordination coordination)
    {
        WriteResult ticked = await coordination.Caller.WriteAsync(CoordinationMachine.Tick, CancellationToken.None);
        return CoordinationMachine.ReadFence(ticked.Answer.Span);
    }
}
