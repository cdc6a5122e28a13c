using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests <see cref="NodeOptions.SpreadLeaders"/> with twelve groups, including the default group.</summary>
[Trait("Tier", "All")]
public sealed class SpreadLeadersTests
{
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(false, 0, "12 0 0")]
    [InlineData(true, 0, "4 4 4")]
    [InlineData(true, 5, "6 6 0")]
    public void Leaders_spread_over_the_nodes_of_the_highest_priority_and_stay(
        bool isOn,
        int priority,
        string counts
    ) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, isOn, priority);
            Term[] terms = ListTerms(world);

            await world.World.DelayAsync(Settling);

            Assert.Equal(counts, CountLeaders(world));
            Assert.Equal(terms, ListTerms(world));
            Assert.Same(world.Nodes["a"], world.Leader);
        });

    [Fact]
    public void Leaders_spread_again_when_a_node_stops_and_when_it_returns() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, isOn: true, priority: 0);

            await world.StopAsync("c");
            await world.World.DelayAsync(Settling);
            string without = CountLeaders(world);
            await world.StartAsync("c", "a");
            await world.World.DelayAsync(Settling);

            Assert.Equal(("6 6", "4 4 4"), (without, CountLeaders(world)));
        });

    private static async Task StartAsync(MemoryCluster world, bool isOn, int priority)
    {
        world.Others = static (_, _) => new TestMachine();
        world.Configure = (name, options) =>
            (options.SpreadLeaders, options.LeaderPriority) = (isOn, name == "c" ? 0 : priority);
        await world.StartThreeAsync();
        for (ulong i = 1; i < 12; i++)
        {
            await world.Nodes["a"].CreateGroupAsync(new GroupId(i * 30), default, CancellationToken.None);
        }

        await world.World.DelayAsync(Settling);
    }

    private static Term[] ListTerms(MemoryCluster world) =>
        [.. world.Nodes["a"].Runtime.AllGroups().Select(static group => group.View.Term)];

    private static string CountLeaders(MemoryCluster world) =>
        string.Join(
            ' ',
            world.Nodes.Values.Select(static node =>
                node.Runtime.AllGroups().Count(static group => group.View.Role == Role.Leader)
            )
        );
}
