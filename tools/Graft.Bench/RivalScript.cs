using System.Diagnostics;

namespace Graft.Bench;

/// <summary>Finds and runs the scripts that build a rival and measure it.</summary>
internal static class RivalScript
{
    /// <summary>
    /// Searches for a script in the program's directory and its ancestors. Returns null if it isn't found.
    /// </summary>
    internal static string? Find(string script)
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            string path = Path.Combine(at.FullName, script);
            if (File.Exists(path))
            {
                return path;
            }
        }

        return null;
    }

    /// <summary>Returns the path of a working script and the version that it measures.</summary>
    /// <exception cref="BenchmarkFailedException">The script or a prerequisite is missing.</exception>
    internal static (string Script, string Version) Require(string script)
    {
        string path = Find(script)
            ?? throw new BenchmarkFailedException(
                $"{script} was not found in {AppContext.BaseDirectory} or its parent directories."
            );
        (int status, string output, string errors) = Execute(path, ["--version"]);
        return status == 0 ? (path, output.Trim()) : throw new BenchmarkFailedException(errors.Trim());
    }

    internal static (int Status, string Output, string Errors) Execute(string file, string[] arguments)
    {
        var start = new ProcessStartInfo(file, arguments)
        {
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process process = Process.Start(start) ?? throw new BenchmarkFailedException($"Failed to start {file}.");
        string output = process.StandardOutput.ReadToEnd();
        string errors = process.StandardError.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output, errors);
    }
}
