using Graft.Simulation.Nodes;

namespace Graft.Simulation.Tests;

public sealed class OutageHealthTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void A_cluster_that_cannot_commit_is_never_reported_healthy()
    {
        var marks = new HashSet<string>(StringComparer.Ordinal);
        for (ulong seed = 1; seed <= 6; seed++)
        {
            NodeSeedReport report = NodeWorld.Run(
                seed,
                new NodeRunSettings
                {
                    Seconds = 1,
                    HasLosses = false,
                    EndsInOutage = true,
                }
            );
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            marks.UnionWith(report.Marks.Keys);
        }

        Assert.Contains(OutageScenario.HealthConfirmed, marks);
        Assert.Contains(OutageScenario.OutageReported, marks);
    }

    // The cluster's only voter has a stalled disk, so it stays the leader and no member lags behind it.
    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_that_once_failed_passes()
    {
        NodeSeedReport report = NodeWorld.Run(258, new NodeRunSettings { Seconds = 30, EndsInOutage = true });

        Assert.True(report.Failure is null, $"{report.Options}\n{report.Failure}\n{report.Where}");
    }
}
