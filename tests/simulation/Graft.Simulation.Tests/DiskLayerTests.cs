using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Runs a few seeds of <c>./swarm --layer disk</c>.</summary>
public sealed class DiskLayerTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Tier", "All")]
    public void Writes_resume_on_small_disks(ulong seed) => Assert.Null(new DiskLayer().Simulate(seed, null).Failure);

    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_runs_the_same_way_with_and_without_a_trace()
    {
        SeedOutcome first = new DiskLayer().Simulate(1, null);

        SeedOutcome traced = new DiskLayer().Simulate(1, static _ => { });

        Assert.Equal(first.Digest, traced.Digest);
    }
}
