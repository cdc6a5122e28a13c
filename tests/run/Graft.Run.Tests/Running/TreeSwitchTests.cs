using Graft.Network;

namespace Graft.Run.Tests;

public sealed class TreeSwitchTests
{
    private static readonly NodeVitals Tight = new()
    {
        Program = "app",
        ProgramRules = 2,
        DiskFree = 1L << 30,
    };

    private static readonly NodeVitals Roomy = Tight with { DiskFree = 4L << 30 };

    [Fact]
    public void The_switch_waits_neither_for_a_member_that_is_down_nor_for_one_without_an_application() =>
        Assert.Null(TreeSwitch.FindShortage([("a", Roomy), ("b", null), ("c", new() { DiskFree = 0 })], 900 << 20));

    [Fact]
    public void The_switch_waits_for_the_operator_if_a_node_has_no_space_for_the_copy() =>
        Assert.EndsWith(
            "needs 1157 MiB of free disk space on each node. Free space on: b.",
            TreeSwitch.FindShortage([("a", Roomy), ("b", Tight)], 900 << 20),
            StringComparison.Ordinal
        );
}
