using System.Diagnostics;

namespace Graft.Testing;

/// <summary>The sources of a released commit, extracted from git and built under <c>artifacts/released</c>.</summary>
internal sealed class ReleasedSources
{
    private readonly string _root;

    private ReleasedSources(string root) => _root = root;

    /// <summary>The path of that commit's <c>./package</c> script.</summary>
    internal string Package => Path.Join(_root, "package");

    /// <summary>The path of that commit's <c>graft</c> command.</summary>
    internal string Command => ProgramOf("Graft.Cli");

    /// <summary>Extracts the sources from git, unless they are already extracted.</summary>
    internal static async Task<ReleasedSources> OfAsync(string commit, CancellationToken cancellation)
    {
        string root = Path.Join(SourceTree.Root, "artifacts", "released", commit);
        if (!Directory.Exists(root))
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

        return new ReleasedSources(root);
    }

    /// <summary>Copies a file from the current source tree to the same relative path.</summary>
    internal void Add(string file)
    {
        string added = Path.Join(_root, file);
        Directory.CreateDirectory(Path.GetDirectoryName(added)!);
        File.Copy(Path.Join(SourceTree.Root, file), added, overwrite: true);
    }

    /// <summary>Builds a project.</summary>
    /// <returns>The path of the built assembly.</returns>
    internal async Task<string> BuildAsync(string project, CancellationToken cancellation)
    {
        await RunAsync(
            "dotnet",
            _root,
            cancellation,
            "build",
            project,
            "--configuration",
            "Release",
            "-nodeReuse:false",
            "-p:RunAnalyzers=false",
            "-p:NuGetAudit=false"
        );
        return ProgramOf(Path.GetFileName(project));
    }

    /// <summary>Runs a program and waits for it to exit.</summary>
    /// <exception cref="InvalidOperationException">
    /// The exit code was not zero. The message contains the program's output.
    /// </exception>
    internal static async Task RunAsync(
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
    }

    // Tests of upgrades depend on a package's layout and scripts. Trimming and precompiling the old program change
    // neither, and take several minutes.
    private static async Task SkipOptimizationsAsync(string packageScript, CancellationToken cancellation)
    {
        string script = await File.ReadAllTextAsync(packageScript, cancellation);
        await File.WriteAllTextAsync(
            packageScript,
            script
                .Replace("-p:PublishTrimmed=true", "-p:PublishTrimmed=false", StringComparison.Ordinal)
                .Replace("-p:PublishReadyToRun=true", "-p:PublishReadyToRun=false", StringComparison.Ordinal),
            cancellation
        );
    }

    private string ProgramOf(string project) =>
        Path.Join(_root, "artifacts", "bin", project, "release", $"{project}.dll");
}
