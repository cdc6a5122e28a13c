using System.Runtime.CompilerServices;

namespace Graft.Testing;

/// <summary>The source tree that the tests were built from.</summary>
internal static class SourceTree
{
    /// <summary>The folder that contains Graft.slnx.</summary>
    /// <exception cref="InvalidOperationException">
    /// No ancestor of the test binaries or of this source file contains it.
    /// </exception>
    internal static string Root { get; } = FindRoot();

    /// <summary>Returns a project's folder under src, relative to <see cref="Root"/>.</summary>
    internal static string FolderOf(string project) =>
        Directory
            .EnumerateDirectories(Path.Combine(Root, "src"))
            .Select(product => $"src/{Path.GetFileName(product)}/{project}")
            .Single(folder => File.Exists(Path.Combine(Root, folder, $"{project}.csproj")));

    // A build with a planted bug may be outside the source tree, so fall back to this file's compile-time path.
    private static string FindRoot([CallerFilePath] string thisFile = "") =>
        RootAbove(AppContext.BaseDirectory)
        ?? RootAbove(Path.GetDirectoryName(thisFile))
        ?? throw new InvalidOperationException(
            $"Graft.slnx is above neither {AppContext.BaseDirectory} nor {thisFile}."
        );

    private static string? RootAbove(string? at)
    {
        while (at is not null && !File.Exists(Path.Combine(at, "Graft.slnx")))
        {
            at = Path.GetDirectoryName(at);
        }

        return at;
    }
}
