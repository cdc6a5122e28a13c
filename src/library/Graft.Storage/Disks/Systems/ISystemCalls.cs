using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>
/// The system calls used by <see cref="FileDisk"/>, one per method. The caller retries interrupted and short calls, so
/// those loops are written once and can be tested on any platform.
/// </summary>
internal unsafe interface ISystemCalls
{
    /// <summary>The maximum number of buffers in one <see cref="Write"/>.</summary>
    int PiecesMax { get; }

    /// <summary>The maximum total size of one <see cref="Write"/>, in bytes.</summary>
    long BytesMax { get; }

    /// <summary>Opens a handle that child processes don't inherit, so that a lock can't outlive its holder.</summary>
    SystemResult Open(string path, SystemOpen how, out SafeFileHandle handle);

    /// <summary>
    /// Opens an existing file for direct I/O. Returns null unless the file system is known to support that and to keep
    /// the page cache consistent with it, because other handles continue to read the file through the cache.
    /// </summary>
    SafeFileHandle? TryOpenDirect(string path) => null;

    /// <summary>Reads from a file. A result of zero means end of file.</summary>
    SystemResult Read(SafeFileHandle handle, byte* buffer, int length, long offset);

    /// <summary>Writes buffers to a file. There must be at least one, and none may be empty.</summary>
    SystemResult Write(SafeFileHandle handle, IoVector* pieces, int count, long offset);

    /// <summary>
    /// Starts writeback, or does nothing if the system has no such call. Must not consume an error that
    /// <see cref="Flush"/> would report.
    /// </summary>
    void BeginFlush(SafeFileHandle handle, long offset, long length) { }

    SystemResult Flush(SafeFileHandle handle);

    SystemResult FlushDirectory(SafeFileHandle handle);

    SystemResult SetLength(SafeFileHandle handle, long length);

    SystemResult Length(SafeFileHandle handle);

    /// <summary>
    /// Acquires a lock without blocking. The lock belongs to the handle, not the process, and is released when the
    /// handle is closed.
    /// </summary>
    SystemResult Lock(SafeFileHandle handle);

    /// <summary>
    /// Releases a lock before the handle is closed. Between fork and exec, a child process holds copies of all our
    /// handles, so closing only our copy could leave the lock held until the child calls exec.
    /// </summary>
    SystemResult Unlock(SafeFileHandle handle);

    /// <summary>Opens a handle on which fsync must fail.</summary>
    /// <param name="file">The path of an existing file that this process can open, for platforms that need one.</param>
    /// <param name="handle">The opened handle.</param>
    SystemResult OpenUnflushable(string file, out SafeFileHandle handle);

    SystemResult Exists(string path);

    /// <summary>Identifies the file at a path.</summary>
    SystemResult Identify(string path, bool withTime, out InodeStatus status)
    {
        status = InodeStatus.WithoutInode(path);
        return Exists(path);
    }

    /// <summary>Identifies an open file, or returns null if the system can't.</summary>
    InodeStatus? Identify(SafeFileHandle handle) => null;

    /// <summary>Checks the permissions for a use of a path. By default, only checks that the path exists.</summary>
    /// <remarks>Doesn't open the file, because closing it would release the process's POSIX locks (fcntl(2)).</remarks>
    SystemResult CheckAccess(string path, SystemOpen how) => Exists(path);

    /// <summary>Describes why the process may not open a path in that way, or returns null.</summary>
    string? FindDenial(string path, SystemOpen how) =>
        CheckAccess(path, how) is { Failed: true } result && Classify(result.Error) == DiskError.Denied
            ? $"Can't use {path}: {Describe(result.Error)}"
            : null;

    /// <summary>Creates and discards a file that has no name. Does nothing if the system can't.</summary>
    SystemResult CreateUnnamed(string directory) => default;

    SystemResult Rename(string path, string newPath);

    SystemResult Delete(string path);

    /// <summary>Creates one directory, without its parents.</summary>
    SystemResult CreateDirectory(string path);

    /// <summary>Whether the call was interrupted without effect and should be retried.</summary>
    bool IsInterrupted(int error);

    DiskError Classify(int error);

    /// <summary>
    /// Whether an error from <see cref="FlushDirectory"/> means that the file system, such as a read-only one, doesn't
    /// support directory fsync.
    /// </summary>
    bool HasNoFlush(int error);

    /// <summary>Returns the system's error message and number.</summary>
    string Describe(int error);
}
