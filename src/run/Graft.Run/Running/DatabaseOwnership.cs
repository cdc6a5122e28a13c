using System.Text;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Gives a rebuilt database file the mode and owner that the application or the operator chose.</summary>
internal static class DatabaseOwnership
{
    // The mode of a file that SQLite creates, 0644.
    private const uint DefaultMode = 0x1A4;

    /// <summary>
    /// Chooses the replicated mode. User IDs can differ between machines, so the owner is preferably the local file's,
    /// then the replicated one, and otherwise the directory's.
    /// </summary>
    /// <param name="path">The real path of the main file, which needn't exist.</param>
    /// <param name="replicated">The attributes in the tree. Their mode is 0 if the cluster has none.</param>
    /// <param name="isLocalFileTrusted">False if the local file was put there from outside.</param>
    /// <returns>Null on a platform that can't run applications.</returns>
    internal static FileOwnership? Choose(string path, EntryAttributes replicated, bool isLocalFileTrusted)
    {
        if (SupervisorCommand.UnsupportedReason is not null)
        {
            return null;
        }

        FileOwnership? local = Examine(path);
        if (replicated.Mode != 0)
        {
            return local is { } file && isLocalFileTrusted
                ? file with
                {
                    Mode = replicated.Mode,
                }
                : new FileOwnership(replicated.Mode, replicated.User, replicated.Group);
        }

        for (string? above = Path.GetDirectoryName(path); above is not null; above = Path.GetDirectoryName(above))
        {
            local ??= Examine(above) is { } directory ? directory with { Mode = DefaultMode } : null;
        }

        return local;
    }

    internal static void Apply(string path, FileOwnership? ownership)
    {
        SetOwner(path, ownership);
        if (ownership is { } chosen && OperatingSystem.IsLinux())
        {
            File.SetUnixFileMode(path, (UnixFileMode)chosen.Mode);
        }
    }

    internal static FileOwnership? Examine(string path) =>
        Linux.TryExamine(Encoding.UTF8.GetBytes($"{path}\0"), isLink: false, out FileStatus status)
            ? status.Ownership
            : null;

    // Only root can give a file away. Any other node runs the application as its own user, and may still set a group.
    private static void SetOwner(string path, FileOwnership? ownership)
    {
        if (ownership is { } chosen && !Linux.TrySetOwner(path, chosen.User, chosen.Group))
        {
            Linux.TrySetOwner(path, uint.MaxValue, chosen.Group);
        }
    }
}
