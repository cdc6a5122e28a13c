using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Recognizes the settings with which the kernel syncs changes that no call has asked it to sync.</summary>
internal static unsafe class SyncAttributes
{
    /// <summary>FS_IOC_SETFLAGS.</summary>
    internal const uint SetFlags = 0x40086602;

    /// <summary>FS_IOC_FSSETXATTR.</summary>
    internal const uint SetExtendedFlags = 0x401C5820;

    // FS_SYNC_FL with FS_DIRSYNC_FL, and FS_XFLAG_SYNC (linux/fs.h).
    private const int Flags = 0x10008;
    private const int ExtendedFlag = 0x20;

    /// <summary>Returns whether an open file or directory has the attribute S or D of chattr(1).</summary>
    internal static bool AreSet(int descriptor)
    {
        const uint GetFlags = 0x80086601;
        long flags = 0;
        return Linux.Call(SystemCall.Control, descriptor, unchecked((nint)GetFlags), (nint)(&flags)) == 0
            && (flags & Flags) != 0;
    }

    /// <summary>Returns whether a suspended <c>ioctl</c> sets one of those attributes.</summary>
    internal static bool AreSetBy(in Notification call)
    {
        uint request = unchecked((uint)call.Argument1);
        Span<int> flags = [0];
        return request is SetFlags or SetExtendedFlags
            && CallListener.TryReadMemory(call.Process, call.Argument2, MemoryMarshal.AsBytes(flags))
            && (flags[0] & (request == SetFlags ? Flags : ExtendedFlag)) != 0;
    }

    /// <summary>Returns whether an open file's file system has the option <c>sync</c>.</summary>
    internal static bool IsMountedSync(int descriptor)
    {
        const int Synchronous = 0x10;
        return (Linux.ReadMountFlags(descriptor) & Synchronous) != 0;
    }

    /// <summary>Returns whether it has <c>dirsync</c>. This is slow, because only the mount table shows that.</summary>
    internal static bool IsMountedDirectorySync(int descriptor)
    {
        string mount = Encoding.ASCII.GetString(
            ProcessFolder.Field(File.ReadAllBytes($"/proc/self/fdinfo/{descriptor}"), "mnt_id:\t"u8)
        );
        return MountTable.Read(Environment.ProcessId).Mounts.Exists(each => each.Id == mount && each.SyncsDirectories);
    }
}
