using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <remarks>Compiled in every build, but untested because we have no macOS machine.</remarks>
internal sealed class MacCalls : UnixCalls
{
    private const int F_FULLFSYNC = 51;

    private const int ENOTTY = 25;
    private const int ENOTSUP = 45;

    /// <summary>A write larger than INT_MAX fails with EINVAL instead of being shortened.</summary>
    public override long BytesMax => int.MaxValue;

    private protected override int CreateFlag => 0x200;

    private protected override int ExclusiveFlag => 0x800;

    private protected override int DirectoryFlag => 0x100000;

    private protected override int CloseOnExecFlag => 0x1000000;

    private protected override int QuotaExceeded => 69;

    private protected override int WouldBlock => 35;

    // On macOS, fsync(2) leaves the data in the drive's cache, which is lost in a power failure. So don't fall back to
    // fsync if F_FULLFSYNC fails.
    public override SystemResult Flush(SafeFileHandle handle) => Result(LibC.Control(handle, F_FULLFSYNC));

    public override SystemResult FlushDirectory(SafeFileHandle handle) => Result(LibC.Control(handle, F_FULLFSYNC));

    // Some file systems, such as SMB, reject F_FULLFSYNC with these errors.
    public override bool HasNoFlush(int error) => error is ENOTSUP or ENOTTY || base.HasNoFlush(error);

    public override string Describe(int error) =>
        error is ENOTSUP or ENOTTY
            ? $"{base.Describe(error)}. If the failed call was a flush, the file system doesn't support "
                + "F_FULLFSYNC, which is required for durable writes"
            : base.Describe(error);

    private protected override long Open(string path, int flags) =>
        RuntimeInformation.ProcessArchitecture == Architecture.Arm64
            ? LibC.OpenAppleArm(path, flags, 0, 0, 0, 0, 0, 0, FileMode)
            : LibC.Open(path, flags, FileMode);
}
