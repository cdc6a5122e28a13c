using System.Diagnostics;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>Checks the shell scripts at the repository root and their shared helpers.</summary>
public sealed class ScriptTests
{
    private static readonly string[] Folders = [".", "eng", "eng/platforms", "deploy", ".ci"];

    [Fact]
    [Trait("Tier", "All")]
    public void Shellcheck_has_nothing_to_say()
    {
        Prerequisite.RequireProgram("shellcheck");
        string[] scripts =
        [
            .. Folders
                .SelectMany(static folder => Directory.EnumerateFiles(Path.Combine(Repository.Root, folder)))
                .Where(IsScript),
        ];
        Assert.True(scripts.Length >= 7, string.Join(' ', scripts));

        var start = new ProcessStartInfo("shellcheck", ["--external-sources", .. scripts])
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
            WorkingDirectory = Repository.Root,
        };
        using Process process = Process.Start(start)!;
        string found = process.StandardOutput.ReadToEnd();
        process.WaitForExit();

        Assert.True(process.ExitCode == 0, found);
    }

    /// <summary>Otherwise the next <c>./graft</c> that has to build would wait until the build servers exit.</summary>
    [Fact]
    public void A_process_that_outlives_a_build_does_not_hold_the_build_lock()
    {
        Prerequisite.RequireProgram("flock");
        const string Script = """
            source eng/common.sh
            folder=$(mktemp -d)
            publish() { head -n 1 >"$folder/server" < <(exec sh -c 'echo $$; exec sleep 600'); }
            publish_if_stale src/cli/Graft.Cli "$folder/program"
            flock --nonblock "$folder/program-build.lock" true
            status=$?
            kill "$(<"$folder/server")"
            rm -r "$folder"
            exit $status
            """;
        var start = new ProcessStartInfo("bash", ["-c", Script]) { WorkingDirectory = Repository.Root };

        using Process process = Process.Start(start)!;
        process.WaitForExit();

        Assert.Equal(0, process.ExitCode);
    }

    [Theory]
    [InlineData("echo v20.20.2", 3)]
    [InlineData("return 127", 3)]
    [InlineData("echo v26.0.0", 0)]
    [InlineData("echo v100.1.0", 0)]
    public void A_missing_or_old_nodejs_is_rejected(string node, int expected)
    {
        Prerequisite.RequireProgram("bash");
        string script = $"source eng/common.sh; node() {{ {node}; }}; npm() {{ :; }}; check_node 2>/dev/null";
        var start = new ProcessStartInfo("bash", ["-c", script]) { WorkingDirectory = Repository.Root };

        using Process process = Process.Start(start)!;
        process.WaitForExit();

        Assert.Equal(expected, process.ExitCode);
    }

    [Fact]
    public void The_scripts_find_the_same_root_through_a_symbolic_link()
    {
        Prerequisite.RequireProgram("bash");
        const string Script = """
            folder=$(mktemp -d)
            ln -s "$PWD" "$folder/link"
            source "$folder/link/eng/common.sh"
            rm "$folder/link" && rmdir "$folder"
            [[ $root == "$(pwd -P)" ]]
            """;
        var start = new ProcessStartInfo("bash", ["-c", Script]) { WorkingDirectory = Repository.Root };

        using Process process = Process.Start(start)!;
        process.WaitForExit();

        Assert.Equal(0, process.ExitCode);
    }

    /// <summary>The undocumented class compiles only if .editorconfig applies to its file.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public void A_project_builds_through_a_symbolic_link()
    {
        Prerequisite.RequireProgram("bash");
        const string Script = """
            folder=$(mktemp -d)
            trap 'rm -r "$folder"' EXIT
            mkdir -p "$folder/clone/Sample"
            cp .editorconfig Directory.Build.props Directory.Build.targets global.json "$folder/clone"
            echo '<Project Sdk="Microsoft.NET.Sdk" />' >"$folder/clone/Sample/Sample.csproj"
            echo 'public class Undocumented;' >"$folder/clone/Sample/Undocumented.cs"
            ln -s clone "$folder/link"
            dotnet build "$folder/link/Sample" --disable-build-servers -p:RunAnalyzers=false -p:NuGetAudit=false
            """;
        var start = new ProcessStartInfo("bash", ["-c", Script])
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
            WorkingDirectory = Repository.Root,
        };

        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();

        Assert.True(process.ExitCode == 0, output);
    }

    private static bool IsScript(string file)
    {
        using StreamReader text = File.OpenText(file);
        return text.ReadLine() is { } first and not "#!/usr/bin/env python3"
            && (
                first.StartsWith("#!", StringComparison.Ordinal)
                || first.StartsWith("# shellcheck shell", StringComparison.Ordinal)
            );
    }
}
