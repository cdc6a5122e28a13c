using Graft.Simulation.Nodes;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>Seeded simulation of nodes with faults and applications that write to the page log.</summary>
public sealed class PageWorldTests
{
    private const int Seeds = 5;

    [Fact]
    [Trait("Tier", "All")]
    public void Acknowledged_commits_are_in_the_log_and_no_replica_diverges()
    {
        int committed = 0;
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            var programs = new PagePrograms();
            var settings = new NodeRunSettings { Seconds = 3, Subject = programs.Subject };
            NodeSeedReport report = NodeWorld.Run(seed, settings);
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            committed += programs.Committed;
        }

        Assert.True(committed > 5 * Seeds, $"{committed} transactions were committed");
    }
}
