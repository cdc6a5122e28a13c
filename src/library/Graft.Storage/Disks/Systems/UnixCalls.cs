using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>
/// The system calls shared by Linux and macOS. Subclasses supply the flag and error values that differ.
/// </summary>
internal abstract unsafe class UnixCalls : ISystemCalls
{
    // Nodes store user data, so only the owner has access unless the administrator grants more, as in etcd (0600,
    // 0700).
    private protected const int FileMode = 0b110_000_000;
    private const int DirectoryMode = 0b111_000_000;

    private const int EPERM = 1;
    private const int ENOENT = 2;
    private const int EINTR = 4;
    private const int EACCES = 13;
    private const int EEXIST = 17;
    private const int ENOTDIR = 20;
    private const int EINVAL = 22;
    private const int ENOSPC = 28;
    private const int EROFS = 30;

    private const int O_RDONLY = 0;
    private protected const int O_RDWR = 2;

    private const int SEEK_END = 2;
    private const int LOCK_EX = 2;
    private const int LOCK_NB = 4;
    private const int LOCK_UN = 8;
    private const int F_OK = 0;
    private const int X_OK = 1;
    private const int W_OK = 2;
    private const int R_OK = 4;

    /// <summary>IOV_MAX on both systems.</summary>
    public int PiecesMax => 1024;

    public abstract long BytesMax { get; }

    /// <summary>O_CREAT.</summary>
    private protected abstract int CreateFlag { get; }

    /// <summary>O_EXCL.</summary>
    private protected abstract int ExclusiveFlag { get; }

    /// <summary>O_DIRECTORY.</summary>
    private protected abstract int DirectoryFlag { get; }

    /// <summary>O_CLOEXEC.</summary>
    private protected abstract int CloseOnExecFlag { get; }

    private protected abstract int QuotaExceeded { get; }

    private protected abstract int WouldBlock { get; }

    public SystemResult Open(string path, SystemOpen how, out SafeFileHandle handle)
    {
        SystemResult opened = Result(Open(path, CloseOnExecFlag | Flags(how)));
        handle = opened.Failed
            ? new SafeFileHandle()
            : new SafeFileHandle(checked((nint)opened.Value), ownsHandle: true);
        return opened;
    }

    public virtual SafeFileHandle? TryOpenDirect(string path) => null;

    public SystemResult Read(SafeFileHandle handle, byte* buffer, int length, long offset) =>
        Result(LibC.Read(handle, buffer, (nuint)length, offset));

    public SystemResult Write(SafeFileHandle handle, IoVector* pieces, int count, long offset) =>
        Result(
            count == 1
                ? LibC.Write(handle, pieces->Start, pieces->Length, offset)
                : LibC.WriteVector(handle, pieces, count, offset)
        );

    public virtual void BeginFlush(SafeFileHandle handle, long offset, long length) { }

    public abstract SystemResult Flush(SafeFileHandle handle);

    public abstract SystemResult FlushDirectory(SafeFileHandle handle);

    public SystemResult SetLength(SafeFileHandle handle, long length) => Result(LibC.SetLength(handle, length));

    // Use lseek, because struct stat differs between architectures. Moving the file position is harmless, since every
    // read and write passes its own offset.
    public SystemResult Length(SafeFileHandle handle) => Result(LibC.Seek(handle, 0, SEEK_END));

    public SystemResult Lock(SafeFileHandle handle) => Result(LibC.Lock(handle, LOCK_EX | LOCK_NB));

    public SystemResult Unlock(SafeFileHandle handle) => Result(LibC.Lock(handle, LOCK_UN));

    // /dev/null doesn't support fsync: the call fails with EINVAL on Linux, and F_FULLFSYNC with ENOTTY on macOS.
    public SystemResult OpenUnflushable(string file, out SafeFileHandle handle) =>
        Open("/dev/null", SystemOpen.ReadWrite, out handle);

    public SystemResult Exists(string path) => Result(LibC.Access(path, F_OK));

    public virtual SystemResult Identify(string path, bool withTime, out InodeStatus status)
    {
        status = InodeStatus.WithoutInode(path);
        return Exists(path);
    }

    public virtual InodeStatus? Identify(SafeFileHandle handle) => null;

    public SystemResult CheckAccess(string path, SystemOpen how) =>
        Result(
            LibC.Access(path, R_OK | (how == SystemOpen.Read ? 0 : W_OK) | (how == SystemOpen.Directory ? X_OK : 0))
        );

    public virtual SystemResult CreateUnnamed(string directory) => default;

    public SystemResult Rename(string path, string newPath) => Result(LibC.Rename(path, newPath));

    public SystemResult Delete(string path) => Result(LibC.Delete(path));

    public SystemResult CreateDirectory(string path) => Result(LibC.CreateDirectory(path, DirectoryMode));

    public bool IsInterrupted(int error) => error == EINTR;

    // EFBIG is not NoSpace: deleting files doesn't lift a file size limit.
    public DiskError Classify(int error) =>
        error == QuotaExceeded ? DiskError.NoSpace
        : error == WouldBlock ? DiskError.Locked
        : error switch
        {
            ENOSPC => DiskError.NoSpace,
            ENOENT or ENOTDIR => DiskError.NotFound,
            EEXIST => DiskError.Exists,
            EACCES or EPERM or EROFS => DiskError.Denied,
            _ => DiskError.Failed,
        };

    // fsync(2) returns EROFS or EINVAL if the file system doesn't support the call. For example, squashfs has no fsync,
    // so Linux returns EINVAL (vfs_fsync_range in fs/sync.c).
    public virtual bool HasNoFlush(int error) => error is EINVAL or EROFS;

    public virtual string Describe(int error) => $"{Marshal.GetPInvokeErrorMessage(error)} (errno {error})";

    // Platform-specific, because the mode is a variadic argument and calling conventions for those differ.
    private protected abstract long Open(string path, int flags);

    /// <summary>
    /// Wraps an import's return value. Must be called immediately, before anything can overwrite errno.
    /// </summary>
    private protected static SystemResult Result(long value) =>
        value < 0 ? new SystemResult(value, Marshal.GetLastPInvokeError()) : new SystemResult(value, 0);

    private int Flags(SystemOpen how) =>
        how switch
        {
            SystemOpen.Read => O_RDONLY,
            SystemOpen.ReadWrite => O_RDWR,
            SystemOpen.Create => O_RDWR | CreateFlag | ExclusiveFlag,
            SystemOpen.Lock => O_RDWR | CreateFlag,
            SystemOpen.Directory => O_RDONLY | DirectoryFlag,
        };
}
