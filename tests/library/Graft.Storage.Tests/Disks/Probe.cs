using System.Diagnostics;
using Graft.Testing;

namespace Graft.Storage.Tests.Disks;

/// <summary>Runs Graft.DiskProbe, or a script that calls it, in a separate process with a timeout.</summary>
internal static class Probe
{
    /// <summary>The command line that starts the probe built with this test.</summary>
    internal static readonly string[] Command = ["dotnet", Path.Join(AppContext.BaseDirectory, "Graft.DiskProbe.dll")];

    /// <summary>
    /// Runs the probe under strace, which injects faults into its system calls. Skips the test if strace is unusable.
    /// </summary>
    /// <param name="trace">The file to which strace writes the traced calls.</param>
    /// <param name="injection">As in <c>strace -e inject=</c>.</param>
    /// <param name="arguments">The probe's arguments.</param>
    internal static async Task<string[]> RunTracedAsync(string trace, string injection, params string[] arguments)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "strace is a tool of Linux.");
        Prerequisite.RequireProgram("strace");
        (int usable, _, string complaint) = await RunAsync("strace", "-f", "-o", trace, "true");
        Assert.SkipUnless(usable == 0, $"strace can't be used here: {complaint}");

        string calls = injection[..injection.IndexOf(':', StringComparison.Ordinal)];
        (int status, string[] lines, string errors) = await RunAsync(
            "strace",
            ["-f", "-o", trace, "-e", $"trace={calls}", "-e", $"inject={injection}", .. Command, .. arguments]
        );
        Assert.True(status == 0, errors);
        return lines;
    }

    /// <summary>
    /// Runs a shell script in a private mount namespace. Its mounts and their loop devices are released when its last
    /// process exits, for whatever reason. Skips the test if namespaces are unavailable or the script exits with 77.
    /// </summary>
    /// <param name="directory">The script's working directory.</param>
    /// <param name="script">The script, in which <c>"$@"</c> runs the probe.</param>
    internal static async Task<string[]> RunMountingAsync(string directory, string script)
    {
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess,
            "Only root mounts file systems."
        );
        string[] isolated = ["--mount", "--propagation", "private"];
        (int usable, _, string complaint) = await RunAsync("unshare", [.. isolated, "true"]);
        Assert.SkipUnless(usable == 0, $"There's no mount name space to be had here: {complaint}");

        (int status, string[] lines, string errors) = await RunAsync(
            "unshare",
            [.. isolated, "sh", "-c", $"cd '{directory}'\n{script}", "sh", .. Command]
        );
        Assert.SkipWhen(status == 77, $"The file system could not be made: {errors}");
        Assert.True(status == 0, errors);
        return lines;
    }

    private static async Task<(int Status, string[] Output, string Errors)> RunAsync(
        string program,
        params string[] arguments
    )
    {
        ProcessStartInfo start = new(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        Process? started = null;
        try
        {
            started = Process.Start(start);
        }
        catch (System.ComponentModel.Win32Exception missing)
        {
            return (-1, [], missing.Message);
        }

        using Process process = started ?? throw new InvalidOperationException($"{program} was not started.");
        using CancellationTokenSource patience = HangLimit.Start();
        try
        {
            Task<string> output = process.StandardOutput.ReadToEndAsync(patience.Token);
            Task<string> errors = process.StandardError.ReadToEndAsync(patience.Token);
            await process.WaitForExitAsync(patience.Token);
            return (process.ExitCode, (await output).Split('\n', StringSplitOptions.RemoveEmptyEntries), await errors);
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }
}
