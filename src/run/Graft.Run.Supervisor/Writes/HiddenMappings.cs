namespace Graft.Run.Supervisor;

/// <summary>Searches the replicated directories for files that unknown mappings may have written.</summary>
/// <remarks>
/// Only the first store to a clean page faults, and updates the file's timestamps (page_mkwrite). Flushing a file makes
/// its pages fault again (folio_clear_dirty_for_io in mm/page-writeback.c). So a file needs no comparison if its ctime
/// hasn't changed since it was last flushed and listed. That doesn't hold without writeback, as on tmpfs.
/// </remarks>
/// <param name="roots">The replicated directories.</param>
/// <param name="databases">The databases, which only their commits replicate.</param>
internal sealed unsafe class HiddenMappings(RunRoots roots, IGuardedDatabases databases)
{
    private const long SecondNs = 1_000_000_000;

    private readonly long _startedNs = WrittenFile.NowNs;

    // The ctime with which each file was flushed.
    private Dictionary<FileIdentity, long> _flushed = [];

    /// <summary>Lists the files that may have been written since the last call.</summary>
    internal List<(byte[] Path, ulong Inode)> ListWritten()
    {
        long nowNs = WrittenFile.NowNs;
        Dictionary<FileIdentity, long> flushed = [];
        Dictionary<ulong, bool> devices = [];
        List<(byte[] Path, ulong Inode)> written = [];
        foreach ((byte[] path, FileStatus file) in roots.RealPaths.SelectMany(ListFiles))
        {
            bool isGuarded = databases.TryFind(file.Identity, out int database, out _);
            if (!devices.TryGetValue(file.Identity.Device, out bool hasWriteback))
            {
                devices[file.Identity.Device] = hasWriteback = HasWriteback(path);
            }

            if ((isGuarded && databases.IsPromoted(database)) || (hasWriteback && IsOlder(file, _startedNs)))
            {
                continue;
            }

            bool isClean = _flushed.GetValueOrDefault(file.Identity) == file.ChangedNs;
            if (!isClean)
            {
                written.Add((path, file.Identity.Number));
            }

            // Closing a database's file would release the supervisor's locks on it.
            bool mayOpen = !isGuarded && DatabasePath.Split(path, out _) == FileRole.Main;
            if (isClean || (hasWriteback && mayOpen && IsOlder(file, nowNs) && TryFlush(path, file)))
            {
                flushed[file.Identity] = file.ChangedNs;
            }
        }

        _flushed = flushed;
        return written;
    }

    // Whether a change from this time on gives the file another ctime. Small ext4 inodes store only seconds.
    private static bool IsOlder(in FileStatus file, long timeNs) =>
        file.ChangedNs < timeNs - WrittenFile.TimestampErrorNs - (file.ChangedNs % SecondNs == 0 ? SecondNs : 0);

    // The values of f_type for ext4, XFS and Btrfs (statfs(2)).
    private static bool HasWriteback(byte[] path)
    {
        long* system = stackalloc long[16];
        fixed (byte* text = (byte[])[.. path, 0])
        {
            return Linux.Call(SystemCall.FileSystemStatus, (nint)text, (nint)system) == 0
                && system[0] is 0xEF53 or 0x58465342 or 0x9123683E;
        }
    }

    private static bool TryFlush(byte[] path, in FileStatus status)
    {
        // With all three flags, sync_file_range(2) writes every dirty page, but doesn't wait for the disk's cache.
        const int WriteAndWait = 7;
        fixed (byte* text = (byte[])[.. path, 0])
        {
            int file = (int)Linux.Call(SystemCall.Open, (nint)text, Linux.DoNotWait | Linux.CloseOnExecute);
            bool isFlushed =
                file >= 0
                && Linux.Examine(file).Identity == status.Identity
                && Linux.Call(SystemCall.FlushRange, file, 0, 0, WriteAndWait) == 0;
            Linux.Call(SystemCall.Close, file);
            return isFlushed;
        }
    }

    private IEnumerable<(byte[] Path, FileStatus File)> ListFiles(byte[] root)
    {
        var paths = new Stack<byte[]>([root]);
        while (paths.TryPop(out byte[]? path))
        {
            FileStatus file = DatabasePath.Examine(path);
            if (file.Kind == FileKind.Regular && roots.IsReplicated(path))
            {
                yield return (path, file);
            }
            else if (file.Kind == FileKind.Directory && roots.IsReplicated(path, isDirectory: true))
            {
                ProcessFolder.ReadNames([.. path, 0], path, (name, parent) =>
                {
                    if (!name.SequenceEqual("."u8) && !name.SequenceEqual(".."u8))
                    {
                        paths.Push([.. parent, (byte)'/', .. name]);
                    }
                });
            }
        }
    }
}
