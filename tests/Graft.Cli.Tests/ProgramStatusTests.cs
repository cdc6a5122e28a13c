using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Tests how <c>graft status --check</c> and <c>graft doctor</c> report the application's health.</summary>
public sealed class ProgramStatusTests
{
    private const string Healthy = "OK 3/3 voters up";

    private static readonly NodeVitals Standby = new() { Program = "site", ProgramState = ProgramState.Standby };

    [Theory]
    [InlineData("Up", Healthy)]
    [InlineData("Starting", "WARNING application-starting: 3/3 voters up (run graft doctor for details)")]
    [InlineData("Failing", "CRITICAL application-failing: 3/3 voters up (run graft doctor for details)")]
    [InlineData("Standby", "CRITICAL application-down: 3/3 voters up (run graft doctor for details)")]
    public void The_check_passes_only_while_the_application_is_up(string state, string expected)
    {
        NodeVitals leader = Standby with { IsProgramUp = true, ProgramState = Enum.Parse<ProgramState>(state) };

        ProgramVerdict verdict = ProgramVerdict.Of([Standby, leader, Standby])!;

        Assert.Equal((expected, expected == Healthy), (ProgramText.Check(Healthy, verdict), verdict.IsHealthy));
    }

    [Fact]
    public void An_application_on_a_released_node_counts_as_up() =>
        Assert.True(ProgramVerdict.Of([Standby, new NodeVitals { Program = "site", IsProgramUp = true }])!.IsHealthy);

    [Fact]
    public void A_file_problem_fails_the_check_but_a_file_that_was_moved_aside_does_not()
    {
        NodeVitals up = Standby with { ProgramState = ProgramState.Up };

        ProgramVerdict failing = ProgramVerdict.Of([up, Standby with { ProgramFileProblem = "The disk is full." }])!;
        ProgramVerdict aside = ProgramVerdict.Of([up, Standby with { ProgramUnreplicatedFiles = 1 }])!;

        Assert.Equal((false, true), (failing.IsHealthy, aside.IsHealthy));
        Assert.StartsWith(
            "CRITICAL application-files-failing",
            ProgramText.Check(Healthy, failing),
            StringComparison.Ordinal
        );
        Assert.Equal($"{Healthy}; 1 file with data that may not be replicated", ProgramText.Check(Healthy, aside));
    }

    [Fact]
    public void The_doctor_gives_the_reason_for_each_machine()
    {
        NodeVitals ann = Standby with { ProgramFailures = 3, ProgramFailure = "The disk is full." };
        NodeVitals bob = ann with { ProgramState = ProgramState.Failing, ProgramFailure = "The port is taken." };
        var checks = new Checks();

        ProgramChecks.Add(
            checks,
            [("ann", new NodeReport(ann, default, default)), ("bob", new NodeReport(bob, default, default))]
        );

        Assert.Matches(
            @"FAIL  site is failing on bob[\s\S]*3 times on ann.*\n +The disk is full"
                + @"[\s\S]*on bob.*\n +The port is taken",
            checks.ToString()
        );
    }
}
