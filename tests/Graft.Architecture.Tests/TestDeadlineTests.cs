using System.Diagnostics;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>Checks that <c>./test</c> reports every job, and that nothing can hang a run.</summary>
public sealed class TestDeadlineTests : IDisposable
{
    // The child of "hang" is orphaned. It holds a pipe open, so "wait $reader" returns only once the child has ended.
    private const string Prelude = """
        set -euo pipefail
        source "$0/eng/jobs.sh"
        run_job() (
          echo "$1" >>started
          case $1 in
            crash) exit 9 ;;
            hang)
              printf '%s\t0\t%s\n' started Tests.Done passed Tests.Done started Tests.Stuck >"$logs/$1.tsv"
              (tail -f /dev/null &) >pipe
              echo 100000 >later && mv later clock
              tail -f /dev/null
              ;;
          esac
          echo "succeeded: 2"
        )
        echo 0 >clock
        elapsed() { cat clock; }
        begin_run

        """;

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-jobs-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Every_job_runs_once_and_its_result_and_time_are_reported()
    {
        string output = Run(
            """
            run_jobs 2 b crash a d c >/dev/null
            LC_ALL=C sort started | xargs
            tail -n +4 "$times" | cut -d ' ' -f 1 | LC_ALL=C sort | xargs
            totals a b c crash d
            """
        );

        Assert.Equal("a b c crash d\na b c crash d\n8 passed, 1 failed", output);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("run_minutes=9999", "the job's deadline", "3 passed, 1 failed")]
    [InlineData("job_minutes=9999", "the run's deadline", "1 passed, 2 failed")]
    public void An_expired_deadline_names_the_running_tests_and_ends_their_processes(
        string otherDeadline,
        string reason,
        string totals
    )
    {
        Prerequisite.RequireLinuxX64();

        string output = Run(
            $"""
            {otherDeadline}
            mkfifo pipe
            cat pipe & reader=$!
            run_jobs 1 hang next >/dev/null
            wait $reader
            summarize hang next || echo "exit code $?"
            """
        );

        Assert.Contains($"hang exceeded {reason}", output, StringComparison.Ordinal);
        Assert.Contains("unfinished Tests.Stuck\n", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Tests.Done", output, StringComparison.Ordinal);
        Assert.EndsWith($"\n{totals}\nexit code 1\n", output, StringComparison.Ordinal);
    }

    private string Run(string script)
    {
        var start = new ProcessStartInfo("bash", ["-c", Prelude + script, Repository.Root])
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
            WorkingDirectory = _directory,
        };

        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output;
    }
}
