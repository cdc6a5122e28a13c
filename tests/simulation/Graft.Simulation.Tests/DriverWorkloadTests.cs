using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Runs a few seeds of the drivers in <c>./swarm --layer sqlite</c>.</summary>
public sealed class DriverWorkloadTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    [Trait("Tier", "All")]
    public void Resent_requests_take_effect_exactly_once_and_reproducibly(ulong seed)
    {
        DiskCluster first = DriverWorkload.Simulate(seed, null);

        Assert.Null(first.Loop.Failure);
        Assert.Contains("DriverNoResponse", first.Counts);
        Assert.Equal(first.Loop.Digest, DriverWorkload.Simulate(seed, static _ => { }).Loop.Digest);
    }
}
