using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

internal sealed class LinuxCalls : UnixCalls
{
    private const uint SYNC_FILE_RANGE_WRITE = 2;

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

    // With only this flag, the call neither waits nor consumes errors, so the later fsync still reports them
    // (sync_file_range(2)).
    public override void BeginFlush(SafeFileHandle handle, long offset, long length) =>
        _ = LibC.SyncRange(handle, offset, length, SYNC_FILE_RANGE_WRITE);

    public override SystemResult Flush(SafeFileHandle handle) => Result(LibC.SyncData(handle));

    public override SystemResult FlushDirectory(SafeFileHandle handle) => Result(LibC.Sync(handle));

    private protected override long Open(string path, int flags) => LibC.Open(path, flags, FileMode);
}
