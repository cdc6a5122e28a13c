using System.IO.Hashing;
using System.Text;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Reserves the paths of a node's databases, so that no other node replaces a file in use.</summary>
/// <remarks>
/// A database and its directory can be missing or replaced, so a claim locks one byte of each directory from there up
/// to the mount point. The byte's offset is a hash of the relative path, and must be the same in every release. Above
/// the mount point, two containers could have the same path for different files.
/// </remarks>
internal sealed class DatabaseClaims : IDisposable
{
    /// <summary>
    /// The file that is locked instead of a directory on a network file system, whose server sees only locks on files.
    /// </summary>
    internal const string LockFileName = ".graft-lock";

    // 0666, before the umask.
    private const int LockFileMode = 0x1B6;

    private readonly Func<int, bool> _isShared;
    private readonly List<int> _descriptors = [];

    /// <param name="databases">The named databases.</param>
    /// <param name="isShared">Returns whether other machines may share a descriptor's file system.</param>
    /// <exception cref="IOException">Another node has claimed one of the paths.</exception>
    internal DatabaseClaims(IEnumerable<ProgramDatabase> databases, Func<int, bool> isShared)
    {
        _isShared = isShared;
        try
        {
            foreach (string path in databases.Select(static each => each.RealPath).Distinct(StringComparer.Ordinal))
            {
                Claim(path);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        foreach (int descriptor in _descriptors)
        {
            FileCalls.Unlock(descriptor);
            FileCalls.Close(descriptor);
        }

        _descriptors.Clear();
    }

    private void Claim(string path)
    {
        bool isNearest = true;
        for (string? above = Path.GetDirectoryName(path); above is not null; above = Path.GetDirectoryName(above))
        {
            int directory = Open(above, FileCalls.DirectoryOnly);
            if (directory < 0)
            {
                continue;
            }

            // Only the nearest directory gets a new lock file, because the others may not belong to the application.
            int target = _isShared(directory) ? OpenLockFile(above, isRequired: isNearest) : directory;
            isNearest = false;
            ulong hash = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(Path.GetRelativePath(above, path)));
            if (target >= 0 && !FileCalls.TryLock(target, offset: (long)(hash >> 2)))
            {
                throw new IOException(
                    $"Another Graft node is using the database {path}. Each node needs its own copy of the file, so "
                        + "start this node in another directory, or pass another path to --database."
                );
            }

            if (FileCalls.Stat(directory, out FileCalls.RawStatus status) == 0 && status.IsMountRoot)
            {
                return;
            }
        }
    }

    private int OpenLockFile(string directory, bool isRequired)
    {
        string path = Path.Join(directory, LockFileName);
        int opened = Open(path, FileCalls.DoNotFollow | Linux.DoNotWait | (isRequired ? Linux.Create : 0));
        return opened >= 0 || !isRequired
            ? opened
            : throw new IOException(
                $"Could not open {path}: {Linux.Describe(Linux.Error)}. On a network file system, Graft locks that "
                    + "file so that two nodes can't use the same database. Allow access, or use a local disk."
            );
    }

    private int Open(string path, int flags)
    {
        int opened = FileCalls.Open(FileCalls.WorkingDirectory, Encoding.UTF8.GetBytes(path), flags, LockFileMode);
        if (opened >= 0)
        {
            _descriptors.Add(opened);
        }

        return opened;
    }
}
