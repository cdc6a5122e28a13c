using System.Text;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>
/// Ensures that no database, replicated directory or data directory of a node equals or lies inside a path that
/// another running node replicates. A standby would replace or delete those files.
/// </summary>
/// <remarks>
/// A path can be missing or replaced, and some directories above it unreadable. A node therefore adds the relative path
/// to the <see cref="LockTrie"/> of every such directory that it can open. It searches for conflicts afterwards, so at
/// least one of two nodes that start together finds the other. The format must be the same in every release.
/// </remarks>
internal sealed class PathClaims : IDisposable
{
    /// <summary>
    /// The file that is locked instead of a directory on a network file system, whose server sees only locks on files.
    /// </summary>
    internal const string LockFileName = ".graft-lock";

    // 0666, before the umask.
    private const int LockFileMode = 0x1B6;

    // A key is a relative path between slashes, such as "/site/media/", or "/" for the directory itself. The first
    // marker ends the key of a replicated path. The second follows the name of a mount point, because two mount
    // namespaces can have different files below the same one.
    private const string Replicated = "\0";
    private const string Mounted = "\uFFFF";

    // Starts a key that only a replicated directory has. The directory's name and the --exclude patterns follow, each
    // with a terminator, so that a reader can ignore the part that is still being added.
    private const string Filter = "?";
    private const char Terminator = '\0';

    private const string Database = "--database";
    private const string Files = "--files";
    private const string Data = "--data";

    private readonly (string Option, string Path)[] _paths;
    private readonly ProgramOptions _options;
    private readonly Func<int, string?> _findShared;
    private readonly Func<string, bool> _isMountPoint;

    // One descriptor per inode, so that a node's own paths never conflict with each other.
    private readonly Dictionary<(ulong Device, ulong Inode), LockTrie> _tries = [];

    /// <param name="options">The node's paths.</param>
    /// <param name="findShared">Returns the name of a descriptor's file system if it may be shared.</param>
    /// <param name="isMountPoint">Replaces the test for a mount point.</param>
    /// <exception cref="IOException">A path conflicts with one of another node.</exception>
    internal PathClaims(ProgramOptions options, Func<int, string?> findShared, Func<string, bool>? isMountPoint = null)
    {
        (_options, _findShared, _isMountPoint) = (options, findShared, isMountPoint ?? IsMountPoint);
        _paths =
        [
            .. options.Roots.Select(static root => (Files, root.Path)),
            (Data, PhysicalPath.Resolve(options.Home)),
            .. options.Databases.Select(static database => (Database, database.RealPath)),
        ];
        Renew();
    }

    public void Dispose() => ReleaseAllExcept([]);

    /// <summary>Checks the data directory of a node that has no application, and claims nothing.</summary>
    /// <remarks>
    /// The replicating node can't make this check, because it can't distinguish a data directory from uploaded files.
    /// </remarks>
    /// <exception cref="IOException">A running node would replicate the directory.</exception>
    internal static void ThrowIfReplicated(string home)
    {
        if (SupervisorCommand.UnsupportedReason is not null)
        {
            return;
        }

        string path = PhysicalPath.Resolve(Path.GetFullPath(home));
        for (string? directory = path; directory is not null; directory = Path.GetDirectoryName(directory))
        {
            int opened = OpenPath(directory, FileCalls.DirectoryOnly);
            using LockTrie? trie = opened < 0 ? null : new LockTrie(opened);
            if (
                trie?.Find(Filter)?[Filter.Length..].Split(Terminator) is [var name, .. var patterns, _]
                && !ExcludesAll(patterns, Path.Join(name, path[directory.Length..]))
            )
            {
                throw new IOException(
                    $"The {Data} path {path} is in {directory}, which another Graft node replicates. This node's data "
                        + $"and credentials would be copied to that cluster. Keep the data directory elsewhere, or "
                        + "restart the other node with --exclude for the whole data directory."
                );
            }
        }
    }

    /// <summary>Extends the claims to directories that are new, and releases those that were replaced.</summary>
    /// <exception cref="IOException">A path conflicts with one of another node. The earlier claims remain.</exception>
    internal void Renew()
    {
        HashSet<(ulong, ulong)> earlier = [.. _tries.Keys];
        HashSet<(ulong, ulong)> current = [];
        try
        {
            foreach ((string option, string path) in _paths)
            {
                bool needsLockFile = option is Database;
                foreach ((string directory, string key) in ListKeys(option, path))
                {
                    if (Open(directory, option, ref needsLockFile) is { } inode)
                    {
                        current.Add(inode);
                        if (!earlier.Contains(inode))
                        {
                            Claim(_tries[inode], directory, key, option, path);
                            if (option is Files && directory == path)
                            {
                                _tries[inode].Add(FilterOf(path));
                            }
                        }
                    }
                }
            }
        }
        catch
        {
            ReleaseAllExcept(earlier);
            throw;
        }

        ReleaseAllExcept(current);
    }

    private static bool ExcludesAll(string[] patterns, string treePath)
    {
        try
        {
            return ExcludePatterns.Parse(patterns).ExcludesContents(Encoding.UTF8.GetBytes(treePath));
        }
        catch (FormatException)
        {
            // Another release's syntax, such as negation, could also override the valid patterns.
            return false;
        }
    }

    private static void Claim(LockTrie trie, string directory, string key, string option, string path)
    {
        trie.Add(option is Data ? key : key + Replicated);

        // The paths below a mount point are compared in the directories of that mount.
        string comparable = key.Split(Mounted)[0];
        for (int end = 1; end <= comparable.Length; end++)
        {
            if (comparable[end - 1] == '/' && trie.Find(comparable[..end] + Replicated) is { } outer)
            {
                throw Refuse(outer, "is inside");
            }
        }

        if (option is not Data && comparable == key && trie.Find(key) is { } inner)
        {
            throw Refuse(inner, "contains");
        }

        IOException Refuse(string otherKey, string relation)
        {
            string relative = otherKey.Replace(Mounted, "", StringComparison.Ordinal).Trim('/', Replicated[0]);
            string other = Path.Join(directory, relative);
            return new IOException(
                $"The {option} path {path} "
                    + (other == path ? "is" : $"{relation} {other}, which is")
                    + " in use by another Graft node. Each node needs its own files, because a standby replaces the "
                    + "ones that it replicates. Start this node in another directory, or pass another path to "
                    + $"{option}."
            );
        }
    }

    // A mounted file has no directory of its own in which to compare it, so it counts as part of its parent.
    private static bool IsMountPoint(string path)
    {
        byte[] name = Encoding.UTF8.GetBytes(path);
        return FileCalls.Stat(FileCalls.WorkingDirectory, name, follows: true, out FileCalls.RawStatus status) == 0
            && status is { IsMountRoot: true, Kind: LocalKind.Directory };
    }

    private static int OpenPath(string path, int flags) =>
        FileCalls.Open(FileCalls.WorkingDirectory, Encoding.UTF8.GetBytes(path), flags, LockFileMode);

    private static int OpenLockFile(string directory, bool isRequired)
    {
        string path = Path.Join(directory, LockFileName);
        int opened = OpenPath(path, FileCalls.DoNotFollow | Linux.DoNotWait | (isRequired ? Linux.Create : 0));
        return opened >= 0 || !isRequired
            ? opened
            : throw new IOException(
                $"Could not open {path}: {Linux.Describe(Linux.Error)}. On a network file system, Graft locks that "
                    + "file so that two nodes can't use the same database. Allow access, or use a local disk."
            );
    }

    private string FilterOf(string path)
    {
        string name = _options.Roots.First(root => root.Path == path).Name;
        return Filter + string.Join(Terminator, _options.Excludes.Prepend(name)) + Terminator;
    }

    private IEnumerable<(string Directory, string Key)> ListKeys(string option, string path)
    {
        string key = "/";
        if (option is not Database)
        {
            yield return (path, key);
        }

        for (string below = path; Path.GetDirectoryName(below) is { } above; below = above)
        {
            key = $"/{Path.GetFileName(below)}{(_isMountPoint(below) ? Mounted : "")}{key}";
            yield return (above, key);
        }
    }

    // Returns the entry of _tries, or null if the directory has nothing to lock.
    private (ulong, ulong)? Open(string directory, string option, ref bool needsLockFile)
    {
        int opened = OpenPath(directory, FileCalls.DirectoryOnly);
        if (opened < 0)
        {
            return null;
        }

        // On a network file system, only a database can be replicated. Only its nearest directory gets a new lock
        // file, because the others may not belong to the application. SMB tests a lock by requesting it from the
        // server, where it conflicts with the descriptor's own locks (cifs_getlk in fs/smb/client/file.c). Locks on
        // directories stay in the kernel, so they at least find the nodes of this machine.
        if (_findShared(opened) is not (null or SharedFileSystems.Smb))
        {
            FileCalls.Close(opened);
            opened = option is Database ? OpenLockFile(directory, needsLockFile) : -1;
        }

        needsLockFile = false;
        if (opened < 0)
        {
            return null;
        }

        bool isKnown = FileCalls.Stat(opened, out FileCalls.RawStatus status) == 0;
        if (isKnown && !_tries.ContainsKey((status.Device, status.Inode)))
        {
            _tries[(status.Device, status.Inode)] = new LockTrie(opened);
        }
        else
        {
            FileCalls.Close(opened);
        }

        return isKnown ? (status.Device, status.Inode) : null;
    }

    private void ReleaseAllExcept(HashSet<(ulong, ulong)> kept)
    {
        foreach ((ulong, ulong) inode in _tries.Keys.Where(each => !kept.Contains(each)).ToArray())
        {
            _tries[inode].Dispose();
            _tries.Remove(inode);
        }
    }
}
