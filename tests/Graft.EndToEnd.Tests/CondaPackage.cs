using System.ComponentModel;
using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>A conda-forge package that <c>micromamba</c> installs under <c>artifacts</c>.</summary>
internal static class CondaPackage
{
    // All installations share micromamba's package cache.
    private static readonly SemaphoreSlim InstallLock = new(1);

    /// <summary>Installs a package and caches it for later runs.</summary>
    /// <param name="name">The conda-forge package name.</param>
    /// <param name="version">The package version.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    /// <returns>The package's bin directory, or null and the reason why it is unavailable.</returns>
    internal static async Task<(string? Programs, string Why)> InstallAsync(
        string name,
        string version,
        CancellationToken cancellation
    )
    {
        await InstallLock.WaitAsync(cancellation);
        try
        {
            return await InstallCoreAsync(name, version, cancellation);
        }
        finally
        {
            InstallLock.Release();
        }
    }

    private static async Task<(string? Programs, string Why)> InstallCoreAsync(
        string name,
        string version,
        CancellationToken cancellation
    )
    {
        string kept = Path.Join(SourceTree.Root, "artifacts", "conda", $"{name}-{version}");
        if (Directory.Exists(kept))
        {
            return (Path.Join(kept, "bin"), "");
        }

        // Install to a temporary directory, so that the next run cannot mistake an interrupted install for a complete
        // one.
        string begun = $"{kept}.{Path.GetRandomFileName()}";
        string[] arguments =
        [
            "create",
            "--yes",
            "--quiet",
            "--no-rc",
            "--prefix",
            begun,
            "--override-channels",
            "--channel",
            "conda-forge",
            $"{name}={version}",
        ];
        try
        {
            using Process process = Process.Start(
                new ProcessStartInfo("micromamba", arguments)
                {
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                    UseShellExecute = false,
                }
            )!;
            Task<string> output = process.StandardOutput.ReadToEndAsync(cancellation);
            string error = await process.StandardError.ReadToEndAsync(cancellation);
            await process.WaitForExitAsync(cancellation);
            if (process.ExitCode != 0)
            {
                return (null, $"micromamba can't install {name} {version}: {error}{await output}".Trim());
            }
        }
        catch (Win32Exception)
        {
            return (null, "there is no micromamba on the PATH");
        }

        try
        {
            Directory.Move(begun, kept);
        }
        catch (IOException) when (Directory.Exists(kept))
        {
            // Another run installed it first.
            Directory.Delete(begun, recursive: true);
        }

        return (Path.Join(kept, "bin"), "");
    }
}
