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
}
