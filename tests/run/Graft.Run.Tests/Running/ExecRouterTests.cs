using Graft.Consensus;
using Graft.Network;

namespace Graft.Run.Tests;

public sealed class ExecRouterTests
{
    [Fact]
    public void A_repair_is_refused_only_if_another_machine_began_one_while_it_was_waiting()
    {
        var clock = new SteppedClock();
        var repaired = new ProgramHealth(clock);
        repaired.SetMaintenance(true);
        clock.Advance(4);
        repaired.SetMaintenance(false);
        clock.Advance(1);
        MachineFiles[] others =
        [
            new("silent:1", new NodeId(1), null),
            new("idle:1", new NodeId(2), new ProgramHealth(clock).Describe(new NodeVitals())),
            new("repaired:1", new NodeId(3), repaired.Describe(new NodeVitals())),
        ];

        Exception? sinceBefore = Record.Exception(() => ExecRouter.RefuseIfPreceded(others, TimeSpan.FromSeconds(6)));
        Exception? sinceAfter = Record.Exception(() => ExecRouter.RefuseIfPreceded(others, TimeSpan.FromSeconds(3)));

        Assert.Contains("on repaired:1", Assert.IsType<IOException>(sinceBefore).Message, StringComparison.Ordinal);
        Assert.Null(sinceAfter);
    }
}
