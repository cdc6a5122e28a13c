using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

internal sealed unsafe class LinuxCalls : UnixCalls
{
    private const uint SYNC_FILE_RANGE_WRITE = 2;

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

    // With only this flag, the call neither waits nor consumes errors, so the later fsync still reports them
    // (sync_file_range(2)).
    public override void BeginFlush(SafeFileHandle handle, long offset, long length) =>
        _ = LibC.SyncRange(handle, offset, length, SYNC_FILE_RANGE_WRITE);

    public override SystemResult Flush(SafeFileHandle handle) => Result(LibC.SyncData(handle));

    public override SystemResult FlushDirectory(SafeFileHandle handle) => Result(LibC.Sync(handle));

    private protected override long Open(string path, int flags) => LibC.Open(path, flags, FileMode);
}
