using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Runs a few seeds of <c>./swarm --layer rollout</c>.</summary>
[Trait("Tier", "All")]
public sealed class RolloutLayerTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(3)] // A node at a new address replaces a member, and then loses its disk too.
    [InlineData(12)]
    [InlineData(33)] // A witness is lost between its predecessor's removal and its own first vote.
    [InlineData(104)] // After a scale-down, each restart leaves the other nodes without a leader for a moment.
    [InlineData(145)] // The newest snapshot doesn't list its only holder as a member.
    public void A_rollout_that_watches_only_readiness_loses_no_write(ulong seed) =>
        Assert.Null(new RolloutLayer().Simulate(seed, null).Failure);

    [Fact]
    public void A_seed_runs_the_same_way_with_and_without_a_trace()
    {
        SeedOutcome first = new RolloutLayer().Simulate(1, null);

        SeedOutcome traced = new RolloutLayer().Simulate(1, static _ => { });

        Assert.Equal(first.Digest, traced.Digest);
    }
}
