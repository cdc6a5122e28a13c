using System.Collections.Concurrent;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Recognizes the file systems that several machines may share. Thread-safe.</summary>
/// <remarks>
/// On those, a standby's mirror would overwrite the live files, and inotify misses the changes of other machines.
/// </remarks>
internal sealed class SharedFileSystems
{
    internal const string Smb = "SMB";

    private const long Fuse = 0x65735546;

    // The types of the FUSE mounts, by device.
    private readonly ConcurrentDictionary<ulong, string> _fuseTypes = [];

    /// <summary>Returns the name of a file system that may be shared, or null for a local one.</summary>
    /// <param name="magic">The type that statfs(2) reports, from linux/magic.h and linux/gfs2_ondisk.h.</param>
    /// <param name="findFuseType">Returns the type in the mount table.</param>
    internal static string? FindName(long magic, Func<string> findFuseType) =>
        magic switch
        {
            0x6969 => "NFS",
            0x517B or 0xFF534D42 or 0xFE534D42 => Smb,
            0x00C36400 => "CephFS",
            0x01021997 => "9p",
            0x5346414F or 0x6B414653 => "AFS",
            0x73757245 => "Coda",
            0x7461636F => "OCFS2",
            0x01161970 => "GFS2",

            // These are backed by a block device, or are the private root of a container.
            Fuse when findFuseType() is not ("fuseblk" or "fuse.fuse-overlayfs") and var type => type,
            _ => null,
        };

    /// <summary>Returns the name of a descriptor's file system if it may be shared, or null for a local one.</summary>
    internal string? FindName(int descriptor) =>
        FindName(FileCalls.FileSystemType(descriptor), () => FindFuseType(descriptor));

    /// <summary>Returns why a directory can't be replicated, or null if its file system is local.</summary>
    internal string? Check(int descriptor, Func<string> describe) =>
        FindName(descriptor) is { } name
            ? $"{describe()} is on a file system that other machines may share ({name}), so Graft can't replicate it. "
                + "Use a local disk."
            : null;

    private string FindFuseType(int descriptor)
    {
        FileCalls.Stat(descriptor, out FileCalls.RawStatus status);
        return _fuseTypes.GetOrAdd(status.Device, static device =>
            MountTable.ReadOwn().Mounts.Find(mount => mount.Device == device)?.Type ?? "fuse"
        );
    }
}
