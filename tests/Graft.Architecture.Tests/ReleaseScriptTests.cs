using System.Diagnostics;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>Runs the release scripts in a small repository whose steps only print a summary.</summary>
[Trait("Tier", "All")]
public sealed class ReleaseScriptTests : IDisposable
{
    private const string Prelude = """
        exec 2>&1
        export GIT_CONFIG_GLOBAL=/dev/null
        commit() { git add . && git -c user.name=a -c user.email=a@example.org commit -q -m a; }
        steps() { printf 'step %s\n' "$@" >eng/release-steps.sh && commit; }
        check() { eng/release-check.sh "$@" >/dev/null 2>&1; echo "exit $?"; }
        rows() { sed "1,3d; s/$(git rev-parse --short=10 HEAD)/HEAD/" docs/proof.md; }
        mkdir -p eng docs tests/Releases
        cp "$0"/eng/*.sh eng
        echo artifacts >.gitignore
        printf '%s\n' Before '| Step | Covers | Result | Commit |' '|---|---|---|---|' \
          '| `old` | A | Good | 0.2.0 |' '' '| After |' >docs/proof.md
        git init -q -b main && commit && git rev-parse HEAD >tests/Releases/commits.txt

        """;

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-release-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_step_replaces_only_its_own_row_and_a_release_needs_every_step()
    {
        string output = Run(
            """
            steps {old,new,other}' A echo 3 passed, 0 failed'
            check new; rows; eng/release-check.sh --verify
            check --pending; check --verify
            git rev-parse HEAD >tests/Releases/commits.txt; check --verify
            """
        );

        Assert.Equal(
            """
            exit 0
            | `old` | A | Good | 0.2.0 |
            | `new` | A | Passed: 3 passed, 0 failed | HEAD |
            | `other` | A | Not run | None |

            | After |
            These steps haven't passed since the previous release: old other
            exit 0
            exit 0
            exit 1
            """,
            output
        );
    }

    [Theory]
    [InlineData("passed: 1.0 minutes, 9 writes; 2 killed", 0, "Passed: 1.0 minutes, 9 writes |", 0)]
    [InlineData("seeds 4, events 5, simulated 0:03:20, failures 0", 0, "Passed: 4 seeds, 0 failed", 0)]
    [InlineData("| X | **survived** |\nplanted 3, found 2, survived 1", 1, "Detects 2 of 3 planted bugs. Misses X", 0)]
    [InlineData("| X | **seed 1 fails without the bug too** |\nplanted 3, found 2, survived 1", 1, "**Failed", 1)]
    [InlineData("3 passed, 1 failed", 1, "**Failed:** exit code 1, 3 passed, 1 failed", 1)]
    [InlineData("7 passed in 61.20s (0:01:01)", 0, "Passed: 7 passed |", 0)]
    [InlineData("usage", 0, "**Failed:** exit code 0, no summary", 1)]
    public void A_result_comes_from_the_summary_and_the_exit_code(string log, int code, string result, int expected)
    {
        string output = Run(
            $"""
            echo '{log}' >log
            steps "old A sh -c 'cat log; exit {code}'"
            check old; check --verify; rows
            """
        );

        Assert.StartsWith(
            $"exit {expected}\nexit {expected}\n| `old` | A | {result}",
            output,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("steps 'old A tail -f /dev/null'; export GRAFT_STEP_TIMEOUT=0.01s", 1, "**Failed:** exceeded")]
    [InlineData("steps 'old A rm uncommitted'; touch uncommitted", 2, "Good | 0.2.0")]
    [InlineData("steps 'old A touch uncommitted'", 2, "Good | 0.2.0")]
    public void A_step_needs_committed_sources_and_must_meet_its_deadline(string setUp, int code, string result) =>
        Assert.StartsWith(
            $"exit {code}\n| `old` | A | {result}",
            Run($"{setUp}; check old; rows"),
            StringComparison.Ordinal
        );

    [Fact]
    public void The_page_has_a_row_for_each_step()
    {
        string difference = Run(
            """
            rm -r tests && ln -s "$0/tests" . && cp "$0/docs/proof.md" docs
            eng/release-check.sh --table; diff "$0/docs/proof.md" docs/proof.md
            """
        );

        Assert.True(difference.Length == 0, $"Run eng/release-check.sh --table.\n{difference}");
    }

    [Fact]
    public void The_notes_are_one_section_of_the_changelog_and_have_a_checksum()
    {
        string output = Run(
            """
            source eng/release-files.sh
            printf '%s\n' '## Unreleased' '[a](docs/a.md#b) [c](https://c)' '## 2.0.0' '### Fixed' '## 1.0.0' '' >log
            release_notes log 3.0.0 https://host/graft
            release_notes log 1.0.0 2>/dev/null || echo empty
            mkdir out && release_notes log 2.0.0 | tee out/notes
            write_checksums out && cd out && LC_ALL=C sha256sum --check SHA256SUMS
            """
        );

        Assert.Equal(
            """
            # Graft 3.0.0
            [a](https://host/graft/blob/v3.0.0/docs/a.md#b) [c](https://c)
            empty
            # Graft 2.0.0
            ### Fixed
            notes: OK
            """,
            output
        );
    }

    private string Run(string script)
    {
        Prerequisite.RequireLinuxX64();
        using Process process = Process.Start(
            new ProcessStartInfo("bash", ["-c", Prelude + script, Repository.Root])
            {
                RedirectStandardOutput = true,
                UseShellExecute = false,
                WorkingDirectory = _directory,
            }
        )!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output.TrimEnd();
    }
}
