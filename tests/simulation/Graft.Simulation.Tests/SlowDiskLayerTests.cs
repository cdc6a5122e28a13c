using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Runs a few seeds of <c>./swarm --layer slow</c>.</summary>
[Trait("Tier", "All")]
public sealed class SlowDiskLayerTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)] // Every third seed has five voters, one of which loses its vote.
    [InlineData(4)]
    [InlineData(225)] // Equal disks of low bandwidth pause at different times after a bulk write.
    public void Writes_commit_while_disks_are_slow(ulong seed) =>
        Assert.Null(new SlowDiskLayer().Simulate(seed, null).Failure);
}
