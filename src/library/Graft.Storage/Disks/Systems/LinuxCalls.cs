using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

internal sealed unsafe class LinuxCalls : UnixCalls
{
    private const uint SYNC_FILE_RANGE_WRITE = 2;
    private const int AT_FDCWD = -100;
    private const int AT_EMPTY_PATH = 0x1000;
    private const int O_TMPFILE = 0x40_0000;
    private const uint STATX_MTIME = 0x40;
    private const uint STATX_INO = 0x100;
    private const uint STATX_SIZE = 0x200;

    // File system types (statfs(2)). Both invalidate cached pages before and after a direct write
    // (fs/iomap/direct-io.c).
    private const long EXT4_SUPER_MAGIC = 0xEF53;
    private const long XFS_SUPER_MAGIC = 0x5846_5342;

    // O_DIRECT differs between architectures (asm/fcntl.h). Zero for those that Graft doesn't use it on.
    private static readonly int DirectFlag = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 0x4000,
        Architecture.Arm64 => 0x10000,
        _ => 0,
    };

    private static readonly bool HasStatx = ProbeStatx();

    /// <summary>
    /// MAX_RW_COUNT: the most that the kernel writes in one call. Larger writes are shortened, not rejected.
    /// </summary>
    public override long BytesMax => 0x7FFF_F000;

    private protected override int CreateFlag => 0x40;

    private protected override int ExclusiveFlag => 0x80;

    // Arm and PowerPC define their own value (asm/fcntl.h). The other architectures use the generic one.
    private protected override int DirectoryFlag { get; } =
        RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm or Architecture.Ppc64le
            ? 0x4000
            : 0x10000;

    private protected override int CloseOnExecFlag => 0x80000;

    private protected override int QuotaExceeded => 122;

    private protected override int WouldBlock => 11;

    public override SafeFileHandle? TryOpenDirect(string path)
    {
        long descriptor = DirectFlag == 0 ? -1 : Open(path, O_RDWR | CloseOnExecFlag | DirectFlag);
        if (descriptor < 0)
        {
            return null;
        }

        // On both architectures, struct statfs has 120 bytes and begins with the 64-bit type.
        var handle = new SafeFileHandle(checked((nint)descriptor), ownsHandle: true);
        long* statistics = stackalloc long[32];
        if (LibC.DescribeFileSystem(handle, statistics) == 0 && statistics[0] is EXT4_SUPER_MAGIC or XFS_SUPER_MAGIC)
        {
            return handle;
        }

        handle.Dispose();
        return null;
    }

    // struct statx has 256 bytes on every architecture, with stx_ino at 0x20, stx_size at 0x28, stx_mtime at 0x70 and
    // the device at 0x88 (linux/stat.h).
    public override SystemResult Identify(string path, bool withTime, out InodeStatus status)
    {
        if (!HasStatx)
        {
            return base.Identify(path, withTime, out status);
        }

        long* fields = stackalloc long[32];
        uint mask = STATX_INO | STATX_SIZE | (withTime ? STATX_MTIME : 0);
        SystemResult result = Result(LibC.Describe(AT_FDCWD, path, 0, mask, fields));
        status = result.Failed ? default : ToStatus(fields, withTime);
        return result;
    }

    public override InodeStatus? Identify(SafeFileHandle handle)
    {
        long* fields = stackalloc long[32];
        const uint Mask = STATX_INO | STATX_SIZE | STATX_MTIME;
        return HasStatx && LibC.DescribeOpen(handle, "", AT_EMPTY_PATH, Mask, fields) == 0
            ? ToStatus(fields, withTime: true)
            : null;
    }

    private static InodeStatus ToStatus(long* fields, bool withTime) =>
        new(
            fields[17],
            fields[4],
            fields[5],
            withTime ? unchecked((fields[14] * 1_000_000_000) + *(uint*)(fields + 15)) : 0
        );

    // The flag must be combined with O_DIRECTORY (asm-generic/fcntl.h).
    public override SystemResult CreateUnnamed(string directory)
    {
        SystemResult opened = Result(Open(directory, O_TMPFILE | DirectoryFlag | O_RDWR | CloseOnExecFlag));
        if (!opened.Failed)
        {
            new SafeFileHandle(checked((nint)opened.Value), ownsHandle: true).Dispose();
        }

        return opened;
    }

    // With only this flag, the call neither waits nor consumes errors, so the later fsync still reports them
    // (sync_file_range(2)).
    public override void BeginFlush(SafeFileHandle handle, long offset, long length) =>
        _ = LibC.SyncRange(handle, offset, length, SYNC_FILE_RANGE_WRITE);

    public override SystemResult Flush(SafeFileHandle handle) => Result(LibC.SyncData(handle));

    public override SystemResult FlushDirectory(SafeFileHandle handle) => Result(LibC.Sync(handle));

    private protected override long Open(string path, int flags) => LibC.Open(path, flags, FileMode);

    // An old C library lacks the function, and a container's seccomp filter may reject the call.
    private static bool ProbeStatx()
    {
        long* fields = stackalloc long[32];
        try
        {
            return LibC.Describe(AT_FDCWD, "/", 0, STATX_INO, fields) == 0;
        }
        catch (EntryPointNotFoundException)
        {
            return false;
        }
    }
}
