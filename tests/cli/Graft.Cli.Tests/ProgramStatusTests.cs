using Graft.Network;
using Graft.Server.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests how <c>graft status --check</c> and <c>graft doctor</c> report the application's health.</summary>
public sealed class ProgramStatusTests
{
    private const string Healthy = "OK 3/3 voters up, tolerates 1 failure";
    private const string Details = "3/3 voters up, tolerates 1 failure (run graft doctor for details)";

    private static readonly NodeVitals Standby = new() { Program = "site", ProgramState = ProgramState.Standby };

    [Theory]
    [InlineData("Up", Healthy)]
    [InlineData("Starting", "WARNING application-starting: " + Details)]
    [InlineData("Failing", "CRITICAL application-failing: " + Details)]
    [InlineData("Standby", "CRITICAL application-down: " + Details)]
    public void The_check_passes_only_while_the_application_is_up(string state, string expected)
    {
        NodeVitals leader = Standby with { IsProgramUp = true, ProgramState = Enum.Parse<ProgramState>(state) };

        StatusCheck check = Check(Standby, leader, Standby);

        Assert.Equal((expected, expected == Healthy), (check.Summary, check.HasPassed));
    }

    [Theory]
    [InlineData("Starting")]
    [InlineData("Maintenance")]
    public void A_routine_state_is_logged_as_a_warning_and_a_later_failure_as_an_error(string state)
    {
        using var kept = new KeptLog();
        var log = new HealthLog(write => write(kept));
        NodeVitals routine = Standby with { ProgramState = Enum.Parse<ProgramState>(state) };
        NodeVitals[] reports = [routine, routine, Standby with { ProgramState = ProgramState.Failing }];

        foreach (NodeVitals report in reports)
        {
            var health = HealthReport.Evaluate(SampleHealth.Facts("ann bob eve", report, Standby, Standby));
            log.Record(HealthProblem.Track(health.Conditions, [], default), TimeSpan.Zero);
        }

        Assert.Equal(
            [1512, 1511],
            kept.Lines.Where(static line => line.Text.Contains("condition application (", StringComparison.Ordinal))
                .Select(static line => line.Id)
        );
    }

    [Fact]
    public void A_file_problem_fails_the_check_but_a_file_that_was_moved_aside_does_not()
    {
        NodeVitals up = Standby with { ProgramState = ProgramState.Up };

        StatusCheck failing = Check(up, Standby with { ProgramFileProblem = "The disk is full." });
        StatusCheck aside = Check(up, Standby with { ProgramUnreplicatedFiles = 1 }, Standby);

        Assert.Equal((false, true), (failing.HasPassed, aside.HasPassed));
        Assert.StartsWith(
            "CRITICAL application-files-failing: 2/2 voters up, tolerates 0 failures; The disk is full",
            failing.Summary,
            StringComparison.Ordinal
        );
        Assert.Equal($"{Healthy}; bob has 1 file with data that may not be replicated", aside.Summary);
    }

    [Fact]
    public void The_doctor_gives_the_reason_for_each_machine()
    {
        NodeVitals ann = Standby with { ProgramFailures = 3, ProgramFailure = "The disk is full." };
        NodeVitals bob = ann with { ProgramState = ProgramState.Failing, ProgramFailure = "The port is taken." };

        Checks checks = SampleHealth.Doctor(SampleHealth.Facts("ann bob", ann, bob));

        Assert.Matches(
            @"FAIL  site is failing on bob[\s\S]*3 times on ann.*\n +The disk is full"
                + @"[\s\S]*on bob.*\n +The port is taken",
            checks.ToString()
        );
    }

    private static StatusCheck Check(params NodeVitals[] nodes) =>
        StatusCheck.Of(HealthReport.Evaluate(SampleHealth.Facts("ann bob eve", nodes)));
}
