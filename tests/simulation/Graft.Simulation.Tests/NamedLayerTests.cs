using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Runs a few seeds of <c>./swarm --layer named</c>.</summary>
public sealed class NamedLayerTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)] // Paces its elections.
    [Trait("Tier", "All")]
    public void Creations_and_drops_survive_crashes_reproducibly(ulong seed)
    {
        SeedOutcome first = new NamedLayer().Simulate(seed, null);

        Assert.Null(first.Failure);
        Assert.Equal(first.Digest, new NamedLayer().Simulate(seed, static _ => { }).Digest);
    }
}
