using Graft.Network;

namespace Graft.Programs.Tests;

public sealed class TreeSwitchTests
{
    private static readonly NodeVitals Upgraded = new()
    {
        Version = "0.3.0",
        Program = "app",
        ProgramRules = 2,
        DiskFree = 1L << 30,
    };

    [Theory]
    [InlineData("upgraded", true, true)]
    [InlineData("without an application", true, true)]
    [InlineData("down", true, false)]
    [InlineData("starting", true, false)]
    [InlineData("old", false, false)]
    public void The_switch_waits_for_old_nodes_and_in_an_existing_cluster_for_unknown_ones(
        string other,
        bool switchesIfNew,
        bool switchesIfExisting
    )
    {
        NodeVitals? vitals = other switch
        {
            "upgraded" => Upgraded,
            "without an application" => new NodeVitals { Version = "0.3.0" },
            "starting" => new NodeVitals(),
            "old" => new NodeVitals { Version = "0.2.0" },
            _ => null,
        };

        TreeSwitch.Obstacle? ifNew = TreeSwitch.FindObstacle([("a", Upgraded), ("b", vitals)], isNew: true, 0);
        TreeSwitch.Obstacle? ifExisting = TreeSwitch.FindObstacle([("a", Upgraded), ("b", vitals)], isNew: false, 0);

        Assert.Equal((switchesIfNew, switchesIfExisting), (ifNew is null, ifExisting is null));
        Assert.True(ifExisting is null || ifExisting.Reason.Contains(": b.", StringComparison.Ordinal));
    }

    [Fact]
    public void The_switch_waits_for_the_operator_if_a_node_has_no_space_for_the_copy()
    {
        NodeVitals roomy = Upgraded with { DiskFree = 4L << 30 };

        TreeSwitch.Obstacle? obstacle = TreeSwitch.FindObstacle(
            [("a", roomy), ("b", Upgraded)],
            isNew: false,
            900 << 20
        );

        Assert.True(obstacle!.NeedsOperator);
        Assert.EndsWith(
            "needs 1157 MiB of free disk space on each node. Free space on: b.",
            obstacle.Reason,
            StringComparison.Ordinal
        );
    }
}
