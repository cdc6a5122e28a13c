using Graft.Swarm;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>Seeded conversions under faults. <c>./swarm --layer convert</c> runs more seeds.</summary>
public sealed class ConversionLayerTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void A_conversion_survives_crashes_partitions_and_full_disks()
    {
        HashSet<string> missing = [with(StringComparer.Ordinal), "interrupted", "power lost", "isolated", "filled"];

        SeedSearch.Until(1, seed =>
        {
            SeedOutcome outcome = new ConversionLayer().Simulate(seed, line =>
                missing.RemoveWhere(name => line.Contains($"] {name}:", StringComparison.Ordinal))
            );

            Assert.True(outcome.Failure is null, $"seed {seed}\n{outcome.Failure}");
            return missing.Count == 0;
        });
    }
}
