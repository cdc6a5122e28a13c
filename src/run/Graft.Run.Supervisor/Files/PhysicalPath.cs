namespace Graft.Run.Supervisor;

/// <summary>
/// Resolves a path as the kernel does (path_resolution(7)), so that the result is the file that the application opens.
/// </summary>
/// <remarks>
/// <see cref="Path.GetFullPath(string)"/> and <see cref="File.ResolveLinkTarget"/> remove <c>..</c> from a path
/// textually. If <c>..</c> follows a symbolic link to a directory, they return a different file than the application
/// opens.
/// </remarks>
internal static class PhysicalPath
{
    // MAXSYMLINKS of Linux.
    private const int LinksMax = 40;

    /// <summary>Returns the full path without symbolic links. The file and its directories needn't exist.</summary>
    /// <param name="path">The path.</param>
    /// <param name="visit">Receives every directory, link and file that the resolution passes.</param>
    /// <exception cref="IOException">The links form a loop.</exception>
    internal static string Resolve(string path, Action<string>? visit = null)
    {
        int links = 0;
        return Follow(Path.IsPathRooted(path) ? "" : Environment.CurrentDirectory, path);

        string Follow(string directory, string rest)
        {
            string root = Path.GetPathRoot(rest) ?? "";
            string resolved = root.Length > 0 ? root : directory;
            foreach (string name in rest[root.Length..].Split(['/', Path.DirectorySeparatorChar]))
            {
                if (name == "..")
                {
                    resolved = Path.GetDirectoryName(resolved) ?? resolved;
                }
                else if (name is not ("" or "."))
                {
                    string next = Path.Join(resolved, name);
                    visit?.Invoke(next);
                    resolved =
                        new FileInfo(next).LinkTarget is not { } target ? next
                        : ++links <= LinksMax ? Follow(resolved, target)
                        : throw new IOException($"Could not open {path}: too many levels of symbolic links.");
                }
            }

            return resolved;
        }
    }

    /// <summary>Like <see cref="Resolve"/>, but doesn't follow a link in the last component.</summary>
    internal static string ResolveDirectory(string path) =>
        Path.Join(Resolve(Path.GetDirectoryName(path) ?? path), Path.GetFileName(path));
}
