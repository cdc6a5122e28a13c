using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>The system's directories for temporary files and caches, whose contents a failover may discard.</summary>
internal sealed class ScratchDirectories
{
    // Real paths that end with a slash.
    private readonly byte[] _working;
    private readonly byte[][] _directories;

    /// <param name="workingDirectory">
    /// The application's working directory. Nothing in it is scratch data, even if it lies below <c>/tmp</c>.
    /// </param>
    /// <param name="readVariable">Returns one of the application's environment variables, or null.</param>
    /// <param name="home">The user's home directory, or "" if there is none.</param>
    internal ScratchDirectories(string workingDirectory, Func<string, string?> readVariable, string home)
    {
        // The XDG Base Directory Specification requires ignoring a relative path.
        string? cache =
            readVariable("XDG_CACHE_HOME") is ['/', ..] configured ? configured
            : home.Length > 0 ? Path.Join(home, ".cache")
            : null;
        string?[] paths = [readVariable("TMPDIR"), "/tmp", "/var/tmp", "/var/cache", cache];
        _working = Resolve(workingDirectory);
        _directories =
        [
            .. paths
                .Where(static path => !string.IsNullOrEmpty(path))
                .Select(path => Resolve(Path.Combine(workingDirectory, path!))),
        ];
    }

    /// <summary>Returns the directories of this process, whose environment the application inherits.</summary>
    internal static ScratchDirectories OfSupervisor() =>
        new(
            Environment.CurrentDirectory,
            Environment.GetEnvironmentVariable,
            Environment.GetFolderPath(
                Environment.SpecialFolder.UserProfile,
                Environment.SpecialFolderOption.DoNotVerify
            )
        );

    internal bool Contains(ReadOnlySpan<byte> realPath)
    {
        foreach (byte[] directory in _directories)
        {
            if (realPath.StartsWith(directory))
            {
                return !realPath.StartsWith(_working);
            }
        }

        return false;
    }

    private static byte[] Resolve(string path)
    {
        try
        {
            path = PhysicalPath.Resolve(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Root's cache directory, for example, after a change of the user. No file can be written there.
        }

        return Encoding.UTF8.GetBytes($"{path.TrimEnd('/')}/");
    }
}
