using System.ComponentModel;
using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// Installs third-party applications, once for all runs. The default tier installs no system packages.
/// </summary>
internal sealed class Installation(CancellationToken cancellation)
{
    /// <summary>Installs the Debian packages that provide a program, unless they are all installed.</summary>
    /// <remarks>On other systems, the program on the <c>PATH</c> is assumed to be complete.</remarks>
    internal async Task InstallAsync(string program, params string[] packages)
    {
        if (
            Prerequisite.IsOnPath(program)
            && (!Prerequisite.IsOnPath("dpkg") || await TryAsync("", "dpkg", ["--status", .. packages]) is null)
        )
        {
            return;
        }

        string wanted = string.Join(' ', packages);
        Prerequisite.Require(
            TestTier.IsAll && Environment.IsPrivilegedProcess && Prerequisite.IsOnPath("apt-get"),
            $"This test requires {program}. Install it with: apt-get install {wanted}"
        );
        await Console.Error.WriteLineAsync($"Installing with apt-get: {wanted}");
        string[] install = ["install", "-y", "-qq", "--no-install-recommends", .. packages];
        if (await TryAsync("", "apt-get", install) is not null)
        {
            // The package index may never have been downloaded.
            await RunAsync("", "apt-get", "update", "-qq");
            await RunAsync("", "apt-get", install);
        }
    }

    /// <summary>Extracts Debian packages into a folder without starting their services.</summary>
    internal Task<string> UnpackAsync(string name, params string[] packages) => MakeAsync(name, async folder =>
        {
            Prerequisite.RequireProgram("apt-get");
            string? error = await TryAsync(folder, "apt-get", ["download", "-qq", .. packages]);
            if (Directory.GetFiles(folder, "*.deb").Length == 0 && Environment.IsPrivilegedProcess)
            {
                // The package index may be missing or outdated.
                await RunAsync("", "apt-get", "update", "-qq");
                error = await TryAsync(folder, "apt-get", ["download", "-qq", .. packages]);
            }

            Prerequisite.Require(error is null, $"Could not download {name} with apt-get: {error}");
            foreach (string package in Directory.GetFiles(folder, "*.deb"))
            {
                await RunAsync(folder, "dpkg", "-x", package, folder);
            }
        });

    /// <summary>Installs conda-forge packages into a folder, then runs <paramref name="more"/>.</summary>
    internal Task<string> CreateAsync(string name, string[] packages, Func<string, Task>? more = null) =>
        MakeAsync(name, async folder =>
        {
            Prerequisite.RequireProgram("micromamba");
            string[] create =
            [
                "create",
                "-y",
                "-q",
                "-p",
                folder,
                "-c",
                "conda-forge",
                "--override-channels",
                .. packages,
            ];
            await RunAsync(folder, "micromamba", create);
            await (more?.Invoke(folder) ?? Task.CompletedTask);
        });

    /// <summary>Runs a command that has to succeed.</summary>
    internal async Task RunAsync(string directory, string program, params string[] arguments)
    {
        string? error = await TryAsync(directory, program, arguments);
        Assert.True(error is null, $"{program} {string.Join(' ', arguments)}: {error}");
    }

    /// <summary>Fills a folder, which is cached for later runs. An interrupted installation is redone.</summary>
    internal async Task<string> MakeAsync(string name, Func<string, Task> fill)
    {
        string folder = Path.Join(SourceTree.Root, "artifacts", "programs", name);
        string mark = Path.Join(folder, ".made");
        if (!File.Exists(mark))
        {
            if (Directory.Exists(folder))
            {
                Directory.Delete(folder, recursive: true);
            }

            Directory.CreateDirectory(folder);
            await fill(folder);
            await File.WriteAllTextAsync(mark, "", cancellation);
        }

        return folder;
    }

    // Returns the output on failure, or null on success.
    private async Task<string?> TryAsync(string directory, string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
            Environment = { ["DEBIAN_FRONTEND"] = "noninteractive" },
        };
        using Process process = Process.Start(start) ?? throw new Win32Exception(program);
        try
        {
            process.StandardInput.Close();
            Task<string> output = process.StandardOutput.ReadToEndAsync(cancellation);
            string error = await process.StandardError.ReadToEndAsync(cancellation);
            await process.WaitForExitAsync(cancellation);
            return process.ExitCode == 0 ? null : await output + error;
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
