using System.Diagnostics;

namespace Graft.Testing;

/// <summary>The sources of a released commit, extracted from git and built under <c>artifacts/released</c>.</summary>
internal sealed class ReleasedSources
{
    // Tests run in parallel, and all builds of a release share one tree.
    private static readonly SemaphoreSlim BuildLock = new(1);

    // The output of each successful build command, guarded by BuildLock. Even an up-to-date build takes many seconds.
    private static readonly Dictionary<string, string> BuildOutputs = new(StringComparer.Ordinal);

    private readonly string _root;

    private ReleasedSources(string root) => _root = root;

    /// <summary>The path of that commit's <c>graft</c> command.</summary>
    internal string Command => ProgramOf("Graft.Cli");

    // The tree in which that commit's ./package compiles. Building there compiles each library only once.
    private string BuildTree => Path.Join(_root, "artifacts", "published", "Graft.Cli-linux-x64-build");

    /// <summary>Extracts the sources from git, unless they are already extracted.</summary>
    internal static async Task<ReleasedSources> OfAsync(string commit, CancellationToken cancellation)
    {
        // BuildLock is per process, so the jobs of ./test --long for older releases use separate directories.
        string folder = Environment.GetEnvironmentVariable("GRAFT_RELEASED") is null ? commit : $"{commit}-selected";
        string root = Path.Join(SourceTree.Root, "artifacts", "released", folder);
        await BuildLock.WaitAsync(cancellation);
        try
        {
            if (!Directory.Exists(root))
            {
                await ExtractAsync(commit, root, cancellation);
            }
        }
        finally
        {
            BuildLock.Release();
        }

        return new ReleasedSources(root);
    }

    /// <summary>Copies a file from the current source tree to the same relative path.</summary>
    internal void Add(string file)
    {
        string added = Path.Join(_root, file);
        Directory.CreateDirectory(Path.GetDirectoryName(added)!);
        File.Copy(Path.Join(SourceTree.Root, file), added, overwrite: true);
    }

    /// <summary>Builds a project, unless this process has already built it.</summary>
    /// <returns>The path of the built assembly.</returns>
    internal async Task<string> BuildAsync(string project, CancellationToken cancellation)
    {
        await RunOnceAsync(
            "dotnet",
            cancellation,
            "build",
            project,
            "--configuration",
            "Release",
            "-nodeReuse:false",
            "-p:RunAnalyzers=false",
            "-p:Nullable=annotations",
            "-p:NuGetAudit=false",
            "-p:GenerateDocumentationFile=false",
            "-p:DebugType=none",
            $"-p:ArtifactsPath={BuildTree}"
        );
        return ProgramOf(Path.GetFileName(project));
    }

    /// <summary>Builds the Debian package with that commit's <c>./package</c>, using fast compression.</summary>
    /// <returns>The path of the package.</returns>
    internal async Task<string> BuildDebianPackageAsync(CancellationToken cancellation)
    {
        string output = await RunOnceAsync(
            "env",
            cancellation,
            "DPKG_DEB_COMPRESSOR_TYPE=gzip",
            "DPKG_DEB_COMPRESSOR_LEVEL=1",
            "MSBUILDDISABLENODEREUSE=1",
            Path.Join(_root, "package"),
            "deb"
        );
        return output.TrimEnd().Split('\n')[^1];
    }

    /// <summary>Runs a program and waits for it to exit.</summary>
    /// <returns>The program's standard output.</returns>
    /// <exception cref="InvalidOperationException">
    /// The exit code was not zero. The message contains the program's output.
    /// </exception>
    internal static async Task<string> RunAsync(
        string program,
        string directory,
        CancellationToken cancellation,
        params string[] arguments
    )
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
            WorkingDirectory = directory,
        };
        using Process process = Process.Start(start)!;
        Task<string> said = process.StandardOutput.ReadToEndAsync(cancellation);
        string error = await process.StandardError.ReadToEndAsync(cancellation);
        await process.WaitForExitAsync(cancellation);
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}:\n{await said}{error}"
            );
        }

        return await said;
    }

    private static async Task ExtractAsync(string commit, string root, CancellationToken cancellation)
    {
        string unfinished = root + ".tmp";
        Directory.CreateDirectory(unfinished);
        string packed = Path.Join(unfinished, "sources.tar");
        await RunAsync("git", SourceTree.Root, cancellation, "archive", "--output", packed, commit);
        await RunAsync("tar", unfinished, cancellation, "-xf", packed);
        File.Delete(packed);
        await SkipOptimizationsAsync(Path.Join(unfinished, "package"), cancellation);
        Directory.Move(unfinished, root);
    }

    // Tests of upgrades depend on a package's layout and scripts. Trimming and precompiling the old program change
    // neither, and take several minutes. The compiler's options must match those of BuildAsync.
    private static async Task SkipOptimizationsAsync(string packageScript, CancellationToken cancellation)
    {
        string script = await File.ReadAllTextAsync(packageScript, cancellation);
        await File.WriteAllTextAsync(
            packageScript,
            script
                .Replace("-p:PublishTrimmed=true", "-p:PublishTrimmed=false", StringComparison.Ordinal)
                .Replace(
                    "-p:PublishReadyToRun=true",
                    "-p:PublishReadyToRun=false -p:GenerateDocumentationFile=false -p:Nullable=annotations",
                    StringComparison.Ordinal
                ),
            cancellation
        );
    }

    private async Task<string> RunOnceAsync(string program, CancellationToken cancellation, params string[] arguments)
    {
        await BuildLock.WaitAsync(cancellation);
        try
        {
            string command = $"{_root} {program} {string.Join(' ', arguments)}";
            if (!BuildOutputs.TryGetValue(command, out string? output))
            {
                output = await RunAsync(program, _root, cancellation, arguments);
                BuildOutputs.Add(command, output);
            }

            return output;
        }
        finally
        {
            BuildLock.Release();
        }
    }

    private string ProgramOf(string project) => Path.Join(BuildTree, "bin", project, "release", $"{project}.dll");
}
