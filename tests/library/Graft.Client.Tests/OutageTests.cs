using Graft.Consensus;
using Graft.Tests;

namespace Graft.Client.Tests;

/// <summary>Calls to an unavailable cluster fail fast if so configured, and always report the cause.</summary>
public sealed class OutageTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    [Fact]
    public void If_no_node_listens_the_error_lists_each_address_and_its_reason() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = Hasty(world, "x", "y");

            TimeSpan began = world.World.Time.Elapsed;
            RejectedException write = await Assert.ThrowsAsync<RejectedException>(() => client.SayAsync("in vain"));
            ReadFailedException read = await Assert.ThrowsAsync<ReadFailedException>(() => client.AskAsync());
            ReadFailedException look = await Assert.ThrowsAsync<ReadFailedException>(() =>
                client.DescribeAsync(default, CancellationToken.None).AsTask()
            );

            Assert.InRange(world.World.Time.Elapsed - began, Patience * 3, Patience * 9);
            Assert.All([write.Message, read.Message, look.Message], static message =>
            {
                Assert.Contains("Can't connect to x:4001: Connection refused.", message, StringComparison.Ordinal);
                Assert.Contains("Can't connect to y:4001: Connection refused.", message, StringComparison.Ordinal);
            });
        });

    [Fact]
    public void Without_a_quorum_a_call_fails_fast_and_names_the_missing_nodes() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            NodeId missing = world.Nodes["c"].Id;
            await world.StopAsync("b");
            await world.StopAsync("c");
            await world.World.UntilAsync(() => world.Nodes["a"].Group().Leader is null, "nobody leads");
            await using GraftClient client = Hasty(world, "a");

            TimeSpan began = world.World.Time.Elapsed;
            RejectedException write = await Assert.ThrowsAsync<RejectedException>(() => client.SayAsync("in vain"));
            ReadFailedException read = await Assert.ThrowsAsync<ReadFailedException>(() => client.AskAsync());

            Assert.InRange(world.World.Time.Elapsed - began, Patience * 2, Patience * 7);
            Assert.Equal((RejectReason.NoQuorum, RejectReason.NoQuorum), (write.Reason, read.Reason));
            Assert.All([write.Message, read.Message], message =>
                Assert.Contains($"{missing} at c:4001 is not connected: ", message, StringComparison.Ordinal)
            );

            await world.StartAsync("b");
            await world.World.UntilAsync(() => world.Nodes["a"].Group().Leader is not null, "somebody leads again");
            Assert.Equal(0, world.TimesApplied("in vain"));
            await client.SayAsync("after");
        });

    private static GraftClient Hasty(MemoryCluster world, params string[] seeds) =>
        world.Client("client", static options => options with { OutagePatience = Patience }, seeds);
}
