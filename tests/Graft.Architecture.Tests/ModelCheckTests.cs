using System.Diagnostics;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>Checks the Spin models in tools/models and the script that runs them, without running Spin.</summary>
public sealed partial class ModelCheckTests
{
    // Replaces spin and cc, so that the verifier prints the second argument.
    private const string Script = """
        exec 2>&1
        folder=$(mktemp -d) && trap 'rm -r "$folder"' EXIT && cd "$folder"
        echo 'bit Safe, Other, Goal; NODES BUG' >m.pml
        printf 'all holds\nrun %s\n' "$1" >m.runs
        printf '%s\n' "$2" '1234 states, stored' '128.7 total actual memory usage' >output
        printf '#!/bin/sh\n' >spin
        printf '#!/bin/sh\nln -s %s/verifier pan\n' "$folder" >cc
        printf '#!/bin/sh\ncat %s/output\n' "$folder" >verifier
        chmod +x spin cc verifier
        PATH=$folder:$PATH "$0/tools/models/check" --directory . m/run
        """;

    private const string Violation = "pan:1: assertion violated Safe (at depth 9)\nerrors: 1";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("holds NODES=3", "errors: 0", 0, "passed: 1 exhaustive searches of 1,234 states")]
    [InlineData("holds BUG=Some", "errors: 0", 0, "passed: 0 exhaustive searches of 0 states")]
    [InlineData("violates:Safe", Violation, 0, "1 expected violations")]
    [InlineData("reaches:Goal", "pan:1: assertion violated  !(Goal) (at depth 9)\nerrors: 1", 0, "1 goals reached")]
    [InlineData("holds", Violation, 1, "violates:Safe")]
    [InlineData("violates:Other", Violation, 1, "expected violates:Other")]
    [InlineData("violates:Safe", "errors: 0", 1, "expected violates:Safe")]
    [InlineData("reaches:Goal", Violation, 1, "expected reaches:Goal")]
    [InlineData("holds", "error: max search depth too small\nerrors: 0", 1, "incomplete (depth limit)")]
    [InlineData("holds", "pan: reached -DMEMLIM bound\nWarning: Search not completed\nerrors: 0", 1, "(memory limit)")]
    [InlineData("holds NOSED=3", "errors: 0", 1, "m.pml does not use NOSED")]
    public void A_run_passes_only_with_its_expected_result(string run, string verifier, int exitCode, string message)
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        var start = new ProcessStartInfo("bash", ["-c", Script, Repository.Root, run, verifier])
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };

        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();

        Assert.Contains(message, output, StringComparison.Ordinal);
        Assert.Equal(exitCode, process.ExitCode);
    }

    [Fact]
    public void The_types_and_methods_that_a_model_cites_exist()
    {
        string[] models = [.. Repository.Sources("tools/models", ".pml")];
        HashSet<string> known =
        [
            .. Repository
                .Sources("src/library/Graft.Consensus", ".cs")
                .Concat(Repository.Sources("src/library/Graft", ".cs"))
                .Concat(Repository.Sources("src/library/Graft.Network", ".cs"))
                .SelectMany(static path => NamesIn(File.ReadAllText(path))),
        ];

        IEnumerable<string> unknown =
            from path in models
            let text = File.ReadAllText(path)
            from name in NamesIn(text).Except(NamesIn(Comment().Replace(text, " ")), StringComparer.Ordinal)
            where !known.Contains(name)
            select $"{Repository.Relative(path)} cites {name}, which the code doesn't have";

        Assert.NotEmpty(models);
        Repository.AssertNone(unknown);
    }

    private static IEnumerable<string> NamesIn(string text) =>
        CompoundName().Matches(text).Select(static match => match.Value);

    [GeneratedRegex(@"\b[A-Z][a-z]+[A-Z]\w*", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex CompoundName();

    [GeneratedRegex(@"/\*.*?\*/", RegexOptions.Singleline, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Comment();
}
