using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Tests how the CLI reports leader priorities.</summary>
public sealed class PriorityTests
{
    [Fact]
    public void The_doctor_lists_priorities_and_warns_about_a_preferred_node_that_does_not_lead()
    {
        var unfit = new NodeVitals { LeaderPriority = 9, LeaderPriorityObstacle = "it is low on disk space" };

        Checks checks = SampleHealth.Doctor(
            SampleHealth.Facts("ann bob eve", new NodeVitals { LeaderPriority = 1 }, unfit, new NodeVitals())
        );

        Assert.Contains("leader priorities: bob 9, ann 1\n", checks.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "warn  bob is preferred but is not the leader: it is low on disk space",
            checks.ToString(),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("ann is preferred", checks.ToString(), StringComparison.Ordinal);
    }
}
