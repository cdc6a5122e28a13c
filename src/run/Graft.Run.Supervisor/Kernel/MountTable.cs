using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>The mounts that a process sees (proc_pid_mountinfo(5)). Paths are Latin-1, which preserves bytes.</summary>
/// <param name="Mounts">The mounts.</param>
internal sealed record MountTable(List<Mount> Mounts)
{
    internal const string OwnPath = "/proc/self/mountinfo";

    /// <summary>Reads this process's table.</summary>
    /// <exception cref="IOException">The table can't be read. An empty one would look like many unmounts.</exception>
    internal static MountTable ReadOwn() => Parse(File.ReadAllText(OwnPath, Encoding.Latin1));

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

    // Only a line feed ends a line, because the kernel doesn't escape a carriage return in a path.
    internal static MountTable Parse(string text) =>
        new([.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Mount.Parse)]);

    /// <summary>Returns a path's file system and its path within that, or null if no mount contains it.</summary>
    internal (ulong Device, string Path)? Locate(string path)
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
    internal IEnumerable<string> ListPaths((ulong Device, string Path) file) =>
        Mounts
            .Where(mount => mount.Device == file.Device && Contains(mount.Root, file.Path))
            .Select(mount => mount.Point + file.Path[mount.Root.Length..])
            .Where(path => Locate(path) == file);

    private static bool Contains(string directory, string path) =>
        path.StartsWith(directory, StringComparison.Ordinal) && path.AsSpan(directory.Length) is [] or ['/', ..];
}
