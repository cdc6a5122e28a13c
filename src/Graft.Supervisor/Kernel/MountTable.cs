using System.Text;

namespace Graft.Supervisor;

/// <summary>The mounts that a process sees (proc_pid_mountinfo(5)). Paths are Latin-1, which preserves bytes.</summary>
/// <param name="Mounts">The mounts.</param>
internal sealed record MountTable(List<MountTable.Mount> Mounts)
{
    /// <summary>Reads a process's table, which is empty if the process can't be inspected.</summary>
    internal static MountTable Read(int process)
    {
        try
        {
            return Parse(File.ReadAllText($"/proc/{process}/mountinfo", Encoding.Latin1));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return Parse("");
        }
    }

    internal static MountTable Parse(string text) =>
        new(
            text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => line.Split(' '))
                .Select(static row => new Mount(row[0], row[1], row[2], ParsePath(row[3]), ParsePath(row[4]), row[^1]))
                .ToList()
        );

    /// <summary>Returns a path's file system and its path within that, or null if no mount contains it.</summary>
    internal (string Device, string Path)? Locate(string path)
    {
        // Of a mount's children, the one that the path reaches first hides the others.
        List<Mount> above = [.. Mounts.Where(each => Contains(each.Point, path)).OrderBy(each => each.Point.Length)];
        Mount? found = above.FirstOrDefault();
        while (above.Find(each => each != found && each.Parent == found?.Id) is { } child)
        {
            above.Remove(child);
            found = child;
        }

        return found is null ? null : (found.Device, found.Root + path[found.Point.Length..]);
    }

    /// <summary>Lists the paths that lead to a result of <see cref="Locate"/>.</summary>
    internal IEnumerable<string> ListPaths((string Device, string Path) file) =>
        Mounts
            .Where(mount => mount.Device == file.Device && Contains(mount.Root, file.Path))
            .Select(mount => mount.Point + file.Path[mount.Root.Length..])
            .Where(path => Locate(path) == file);

    private static bool Contains(string directory, string path) =>
        path.StartsWith(directory, StringComparison.Ordinal) && path.AsSpan(directory.Length) is [] or ['/', ..];

    private static string ParsePath(string field) =>
        field
            .Replace("\\040", " ", StringComparison.Ordinal)
            .Replace("\\011", "\t", StringComparison.Ordinal)
            .Replace("\\012", "\n", StringComparison.Ordinal)
            .Replace("\\134", "\\", StringComparison.Ordinal)
            .TrimEnd('/');

    /// <summary>Shows the directory <c>Root</c> of a file system at <c>Point</c>. Neither ends with a slash.</summary>
    internal sealed record Mount(string Id, string Parent, string Device, string Root, string Point, string Options)
    {
        internal bool SyncsDirectories => Options.Split(',').Contains("dirsync", StringComparer.Ordinal);
    }
}
