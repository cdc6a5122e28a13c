using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Tests which voters count toward writes, toward the fault tolerance, and toward a safe restart.</summary>
public sealed class WriteHealthTests
{
    // Each word is one of the nodes a to e, and a is the leader.
    [Theory]
    [InlineData("ok", true, 0, "")]
    [InlineData("ok ok ok", true, 1, "abc")]
    [InlineData("ok older older", true, 1, "abc")]
    [InlineData("ok ok full", true, 0, "c")]
    [InlineData("ok full full", false, 0, "")]
    [InlineData("ok ok ok ok full", true, 1, "abcde")]
    [InlineData("ok other-build other-build", true, 0, "bc")]
    [InlineData("other-build other-build other-build", false, 0, "")]
    [InlineData("ok halted stuck", true, 0, "bc")]
    [InlineData("stuck ok ok", false, 0, "abc")]
    [InlineData("blocked ok ok", false, 1, "abc")]
    [InlineData("ok ok starting", true, 0, "")]
    [InlineData("ok ok stopping", true, 0, "c")]
    [InlineData("stopping ok ok", true, 0, "a")]
    [InlineData("ok ok behind", true, 0, "c")]
    [InlineData("ok ok fsync-1s", true, 1, "abc")]
    [InlineData("ok ok fsync-3s", true, 0, "c")]
    [InlineData("ok ok witness", true, 1, "abc")]
    [InlineData("ok halted witness", true, 0, "bc")]
    [InlineData("single-copy ok witness", true, 0, "bc")]
    public void Only_fit_voters_count(string nodes, bool canWrite, int canLose, string restartable)
    {
        string[] kinds = nodes.Split(' ');
        ClusterFacts facts = SampleHealth.Facts("a b c d e", [.. kinds.Select(VitalsOf)]);

        var health = HealthReport.Evaluate(facts);

        Assert.Equal((canWrite, canLose, restartable), (health.CanWrite, health.CanLose, Restartable(health)));
        bool isSound = kinds.All(static kind => kind is "ok" or "older" or "witness" or "fsync-1s");
        Assert.Equal(isSound, health.Word == "HEALTHY");
        Assert.Equal(isSound, StatusCheck.Of(health).HasPassed);
        Assert.Equal(isSound, SampleHealth.Doctor(facts).Count(CheckLevel.Fail) == 0);
    }

    [Fact]
    public void A_voter_that_lags_in_any_group_fails_the_doctor_and_keeps_the_others_from_restarting()
    {
        ClusterFacts facts = SampleHealth.Facts("a b c", VitalsOf("ok"), VitalsOf("ok"), VitalsOf("ok"));
        facts = facts with { Others = SampleHealth.Lagging(facts.Default.View!, 3, new GroupId(100)) };

        Assert.Equal("c", Restartable(HealthReport.Evaluate(facts)));
        Assert.Matches("FAIL  c has not caught up", $"{SampleHealth.Doctor(facts)}");
    }

    private static string Restartable(HealthReport health) =>
        string.Concat(
            from member in health.Facts.Members
            where !health.ForRestart(member.Id).Any(static each => each.FailsCheck)
            select member.Name
        );

    private static NodeVitals VitalsOf(string kind)
    {
        var ok = new NodeVitals { Version = "0.7.0" };
        return kind switch
        {
            "older" => ok with { Version = "0.6.0" },
            "starting" => StateRules.ApplyDelayTicks.Set(new NodeVitals(), 0),
            "full" => ok with { IsDiskFull = true },
            "other-build" => ok with { ExecutorProblem = "another build" },
            "halted" => ok with { Trouble = "halted", IsHalted = true },
            "stuck" => StateRules.ApplyDelayTicks.Set(ok, TimeSpan.TicksPerMinute),
            "stopping" => FitnessRules.IsDraining.Set(ok, 1),
            "behind" => MemberRules.OwnLag.Set(ok, "behind"),
            "fsync-1s" => FitnessRules.FsyncTicks.Set(
                SharedSettingRules.ElectionTimeout.Set(ok, "500ms"),
                TimeSpan.TicksPerSecond
            ),
            "fsync-3s" => FitnessRules.FsyncTicks.Set(ok, 3 * TimeSpan.TicksPerSecond),
            "blocked" => ok with { BlockingWork = "5e0c" },
            "witness" => ok with { IsWitness = true },
            "single-copy" => ok with { MissingCopies = 1, FullCopies = 1 },
            _ => ok,
        };
    }
}
