using System.Diagnostics;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>Checks the shell scripts at the repository root and their shared helpers.</summary>
public sealed class ScriptTests
{
    private static readonly string[] Folders = [".", "eng", "deploy", ".ci"];

    [Fact]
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

    private static bool IsScript(string file)
    {
        using StreamReader text = File.OpenText(file);
        return text.ReadLine() is { } first
            && (
                first.StartsWith("#!", StringComparison.Ordinal)
                || first.StartsWith("# shellcheck shell", StringComparison.Ordinal)
            );
    }
}
