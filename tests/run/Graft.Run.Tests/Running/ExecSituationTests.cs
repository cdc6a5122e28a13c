using Graft.Network;

namespace Graft.Run.Tests;

public sealed class ExecSituationTests
{
    [Theory]
    [InlineData("Up", 5, "running", "Here", "Skip")]
    [InlineData("Starting", 0, "running", "Here", "Skip")]
    [InlineData("Starting", 0, "", "Wait", "Skip")]
    [InlineData("Waiting", 0, "", "Refuse", "Refuse")]
    [InlineData("Maintenance", 0, "running", "Here", "Refuse")]
    [InlineData("Failing", 1, "", "Wait", "Wait")]
    [InlineData("Failing", 1, "overdue", "Maintenance", "Maintenance")]
    [InlineData("Failing", 3, "", "Maintenance", "Maintenance")]
    // An application that is slow to start after a crash is never stopped.
    [InlineData("Failing", 3, "running", "Wait", "Wait")]
    [InlineData("Failing", 3, "running overdue", "Here", "Refuse")]
    // A cron job never keeps the application down, and doesn't run during a repair.
    [InlineData("Failing", 3, "quiet", "Wait", "Skip")]
    [InlineData("Failing", 3, "quiet overdue", "Refuse", "Skip")]
    [InlineData("Maintenance", 3, "quiet running", "Refuse", "Skip")]
    // A repair must not be skipped, or killed, during the next machine's first attempt.
    [InlineData("Starting", 3, "running", "Wait", "Wait")]
    [InlineData("Starting", 3, "running overdue", "Here", "Refuse")]
    [InlineData("Standby", 3, "", "Wait", "Wait")]
    // Only a run without the application's unreplicated changes can free space, but the user must ask for one.
    [InlineData("Up", 0, "running full", "Here", "Skip")]
    [InlineData("Up", 0, "running full stop", "Maintenance", "Skip")]
    [InlineData("Up", 0, "running full stop quiet", "Maintenance", "Skip")]
    [InlineData("Up", 0, "running stop", "Here", "Skip")]
    [InlineData("Failing", 3, "running full", "Wait", "Wait")]
    [InlineData("Up", 0, "running full quiet", "Here", "Skip")]
    [InlineData("Maintenance", 0, "running full stop", "Here", "Refuse")]
    // Skipping claims that the leader runs the command.
    [InlineData("Standby", 0, "silent", "Wait", "Refuse")]
    [InlineData("Standby", 3, "quiet silent", "Wait", "Refuse")]
    public void A_command_is_routed_by_the_leaders_state(
        string state,
        int failures,
        string facts,
        string onLeader,
        string onStandby
    )
    {
        var situation = new ExecSituation(IsLeader: true, Enum.Parse<ProgramState>(state), failures)
        {
            HasRun = facts.Contains("running", StringComparison.Ordinal),
            IsOverdue = facts.Contains("overdue", StringComparison.Ordinal),
            IsUnattended = facts.Contains("quiet", StringComparison.Ordinal),
            StopsIfFull = facts.Contains("stop", StringComparison.Ordinal),
        };

        bool isFull = facts.Contains("full", StringComparison.Ordinal);
        Assert.Equal(onLeader, (situation with { IsDiskFull = isFull }).Route.ToString());
        bool isSilent = facts.Contains("silent", StringComparison.Ordinal);
        Assert.Equal(onStandby, (situation with { IsLeader = false, IsLeaderSilent = isSilent }).Route.ToString());
    }
}
