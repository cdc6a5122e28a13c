using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests calls that wait for a leader when none can be elected.</summary>
public sealed class OutageTests
{
    [Fact]
    public void A_call_without_a_quorum_fails_and_names_missing_nodes() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.OutagePatience = TimeSpan.FromSeconds(2);
            (GraftNode left, NodeId missing) = await LoseQuorumAsync(world);
            var patient = new WriteOptions { Timeout = TimeSpan.FromMinutes(1) };

            TimeSpan began = world.World.Time.Elapsed;
            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                MemoryCluster.WriteAsync(left, "x", patient)
            );
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(4));
            Assert.Equal(RejectReason.NoQuorum, refused.Reason);
            Assert.Contains($"{missing} at c:4001 is not connected: ", refused.Message, StringComparison.Ordinal);

            // The outage is now known, so calls fail immediately.
            began = world.World.Time.Elapsed;
            ReadFailedException unread = await Assert.ThrowsAsync<ReadFailedException>(() =>
                MemoryCluster.ReadAsync(left)
            );
            Assert.Equal(RejectReason.NoQuorum, unread.Reason);
            refused = await Assert.ThrowsAsync<RejectedException>(() => left.Group().Roster.ListNowAsync());
            Assert.Equal(RejectReason.NoQuorum, refused.Reason);
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, TimeSpan.FromSeconds(1));

            await world.StartAsync("b");
            await world.World.UntilAsync(() => left.Group().Leader is not null, "somebody leads again");
            Assert.Equal("1:y", await MemoryCluster.WriteAsync(left, "y"));
        });

    [Fact]
    public void By_default_a_call_waits_out_an_outage_until_its_timeout() =>
        MemoryCluster.Play(async world =>
        {
            (GraftNode left, NodeId missing) = await LoseQuorumAsync(world);

            RejectedException late = await Assert.ThrowsAsync<RejectedException>(() =>
                MemoryCluster.WriteAsync(left, "x", new WriteOptions { Timeout = TimeSpan.FromSeconds(20) })
            );
            Task<string> patient = MemoryCluster.WriteAsync(
                left,
                "y",
                new WriteOptions { Timeout = TimeSpan.FromMinutes(1) }
            );
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.False(patient.IsCompleted);
            await world.StartAsync("b");

            Assert.Equal("1:y", await patient);
            Assert.Equal(RejectReason.NoLeader, late.Reason);
            Assert.Contains($"{missing} at c:4001 is not connected: ", late.Message, StringComparison.Ordinal);
        });

    private static async Task<(GraftNode Left, NodeId Missing)> LoseQuorumAsync(MemoryCluster world)
    {
        await world.StartThreeAsync();
        NodeId missing = world.Nodes["c"].Id;
        await world.StopAsync("b");
        await world.StopAsync("c");
        GraftNode left = world.Nodes["a"];
        await world.World.UntilAsync(() => left.Group().Leader is null, "nobody leads");
        return (left, missing);
    }
}
