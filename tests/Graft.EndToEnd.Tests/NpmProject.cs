using System.ComponentModel;
using System.Diagnostics;
using System.Security.Cryptography;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>A Node.js project in a test directory, with the packages from its lock file.</summary>
/// <param name="directory">The project directory.</param>
internal sealed class NpmProject(string directory)
{
    private const string Modules = "node_modules";

    private static readonly string[] Unreachable =
    [
        "ENOTFOUND",
        "EAI_AGAIN",
        "ECONNREFUSED",
        "ECONNRESET",
        "ETIMEDOUT",
        "ENETUNREACH",
    ];

    // Keyed by folder. Packages installed by an earlier run are reused.
    private static readonly Dictionary<string, Task<string>> Installed = [];

    /// <summary>
    /// Copies the project and links its packages, which are installed once for all tests. npm and access to its
    /// registry are <see cref="Prerequisite">prerequisites</see>. Any other error is a failure.
    /// </summary>
    /// <param name="folder">The project's folder within this test project.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    internal async Task InstallAsync(string folder, CancellationToken cancellation)
    {
        string source = Path.Join(SourceTree.Root, "tests/Graft.EndToEnd.Tests", folder);
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Join(directory, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        Task<string>? packages;
        lock (Installed)
        {
            if (!Installed.TryGetValue(folder, out packages))
            {
                packages = InstallOnceAsync(source, cancellation);
                Installed.Add(folder, packages);
            }
        }

        Directory.CreateSymbolicLink(Path.Join(directory, Modules), await packages.WaitAsync(cancellation));
    }

    /// <summary>Runs a command in the project directory and returns its exit code and output.</summary>
    internal async Task<(int Code, string Said)> RunAsync(
        string program,
        string[] arguments,
        CancellationToken cancellation
    )
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync(CancellationToken.None);
        Task<string> error = process.StandardError.ReadToEndAsync(CancellationToken.None);
        try
        {
            await process.WaitForExitAsync(cancellation);
        }
        catch (OperationCanceledException late)
        {
            process.Kill(entireProcessTree: true);
            throw new OperationCanceledException($"{program} was stopped:\n{await output}{await error}", late);
        }

        return (process.ExitCode, await output.WaitAsync(cancellation) + await error.WaitAsync(cancellation));
    }

    // Returns the node_modules directory for the folder's lock file.
    private static async Task<string> InstallOnceAsync(string source, CancellationToken cancellation)
    {
        byte[] names = await File.ReadAllBytesAsync(Path.Join(source, "package-lock.json"), cancellation);
        string kept = Path.Join(
            SourceTree.Root,
            "artifacts",
            "npm",
            Convert.ToHexString(SHA256.HashData(names).AsSpan(0, 8))
        );
        if (!Directory.Exists(kept))
        {
            // Install to a temporary directory, so that the next run cannot mistake an interrupted install for a
            // complete one.
            string begun = Directory.CreateDirectory($"{kept}.{Environment.ProcessId}").FullName;
            foreach (string file in (string[])["package.json", "package-lock.json"])
            {
                File.Copy(Path.Join(source, file), Path.Join(begun, file), overwrite: true);
            }

            await new NpmProject(begun).RunNpmAsync(cancellation);
            Directory.Move(begun, kept);
        }

        return Path.Join(kept, Modules);
    }

    private async Task RunNpmAsync(CancellationToken cancellation)
    {
        try
        {
            (int code, string said) = await RunAsync(
                "npm",
                ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--fetch-retries=1", "--fetch-timeout=30000"],
                cancellation
            );
            Prerequisite.Require(
                code == 0 || !Unreachable.Any(said.Contains),
                $"npm can't reach its registry, so the packages in {directory} can't be installed. {said}"
            );
            Assert.True(code == 0, said);
        }
        catch (Win32Exception missing)
        {
            Prerequisite.Missing($"This test requires npm, which could not be started: {missing.Message}");
        }
    }
}
