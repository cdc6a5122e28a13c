using Graft.Network;

namespace Graft.Programs.Tests;

public sealed class ExecSituationTests
{
    [Theory]
    [InlineData("Up", 5, false, "Here", "Skip")]
    [InlineData("Starting", 0, false, "Here", "Skip")]
    [InlineData("Waiting", 0, false, "Refuse", "Skip")]
    [InlineData("Maintenance", 0, false, "Here", "Refuse")]
    // One crash must not let a cron job keep the application down.
    [InlineData("Failing", 1, false, "Wait", "Wait")]
    [InlineData("Failing", 1, true, "Maintenance", "Maintenance")]
    [InlineData("Failing", 3, false, "Maintenance", "Maintenance")]
    // A repair must not be skipped, or killed, during the next machine's first attempt.
    [InlineData("Starting", 3, false, "Wait", "Wait")]
    [InlineData("Starting", 3, true, "Here", "Refuse")]
    [InlineData("Standby", 3, false, "Wait", "Wait")]
    public void A_command_is_routed_by_the_leaders_state(
        string state,
        int failures,
        bool isOverdue,
        string onLeader,
        string onStandby
    )
    {
        var situation = new ExecSituation(IsLeader: true, Enum.Parse<ProgramState>(state), failures)
        {
            HasRun = true,
            IsOverdue = isOverdue,
        };

        Assert.Equal(onLeader, situation.Route.ToString());
        Assert.Equal(onStandby, (situation with { IsLeader = false, HasRun = false }).Route.ToString());
    }
}
