using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>A Node.js project in a test directory, with the packages from its lock file.</summary>
/// <param name="directory">The project directory.</param>
internal sealed class NpmProject(string directory)
{
    private const string Modules = "node_modules";

    /// <summary>Copies the project and links its <see cref="Prepared"/> packages.</summary>
    /// <param name="folder">The project's folder within this test project.</param>
    internal void CopyFrom(string folder)
    {
        string source = Path.Join(SourceTree.Root, "tests/Graft.EndToEnd.Tests", folder);
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Join(directory, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        Directory.CreateSymbolicLink(Path.Join(directory, Modules), Path.Join(Prepared.PathOf(folder), Modules));
    }

    /// <summary>Runs a command in the project directory and returns its exit code and output.</summary>
    internal Task<(int Code, string Said)> RunAsync(
        string program,
        string[] arguments,
        CancellationToken cancellation
    ) => ExternalCommand.RunAsync(directory, program, arguments, cancellation);
}
