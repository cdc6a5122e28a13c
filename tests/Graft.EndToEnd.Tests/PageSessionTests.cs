using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the shell that runs the pages and transcripts.</summary>
public sealed class PageSessionTests
{
    /// <summary>The process holds the session's output open, so the session ends only after the process does.</summary>
    [Fact]
    public async Task A_process_that_a_background_job_started_does_not_outlive_the_session()
    {
        Prerequisite.RequireProgram("pgrep");
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();
        session.Type(new PageCommand("mkfifo started; serve() { sh -c 'echo >started; exec sleep 7200'; :; }", ""));
        session.Type(new PageCommand("serve & read -r <started", ""));

        await session.AssertAsync(bound.Token);
    }

    [Theory]
    [InlineData("false", "")]
    [InlineData("echo wrong", "right\n")]
    public async Task A_wrong_result_is_reported_although_the_next_command_never_ends(string command, string shown)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();
        session.Type(new PageCommand(command, shown));
        session.Type(new PageCommand("sleep 7200", ""));

        Exception? failure = await Record.ExceptionAsync(() => session.AssertAsync(bound.Token));

        Assert.StartsWith($"The page says of '{command}'", failure?.Message, StringComparison.Ordinal);
    }
}
