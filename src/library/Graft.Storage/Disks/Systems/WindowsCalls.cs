using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <remarks>
/// <para>
/// Windows has no directory fsync, so <see cref="FlushDirectory"/> does nothing. The durability of directory entries
/// relies on the NTFS journal and MOVEFILE_WRITE_THROUGH.
/// </para>
/// <para>Tested only under Wine (<c>./test --platforms</c>).</para>
/// </remarks>
internal sealed unsafe class WindowsCalls(SharingRetry retry) : ISystemCalls
{
    private const uint DELETE = 0x0001_0000;
    private const uint GENERIC_READ = 0x8000_0000;
    private const uint GENERIC_WRITE = 0x4000_0000;
    private const uint FILE_SHARE_ALL = 7;
    private const uint CREATE_NEW = 1;
    private const uint OPEN_EXISTING = 3;
    private const uint OPEN_ALWAYS = 4;
    private const uint FILE_FLAG_BACKUP_SEMANTICS = 0x0200_0000;
    private const uint FILE_FLAG_OPEN_REPARSE_POINT = 0x0020_0000;
    private const uint FILE_FLAG_WRITE_THROUGH = 0x8000_0000;
    private const uint FILE_RENAME_FLAG_REPLACE_IF_EXISTS = 1;
    private const uint FILE_RENAME_FLAG_POSIX_SEMANTICS = 2;
    private const uint MOVEFILE_REPLACE_EXISTING = 1;
    private const uint MOVEFILE_WRITE_THROUGH = 8;
    private const uint LOCKFILE_FAIL_IMMEDIATELY = 1;
    private const uint LOCKFILE_EXCLUSIVE_LOCK = 2;
    private const int FileEndOfFileInfo = 6;
    private const int FileRenameInfoEx = 22;

    private const int ERROR_FILE_NOT_FOUND = 2;
    private const int ERROR_PATH_NOT_FOUND = 3;
    private const int ERROR_ACCESS_DENIED = 5;
    private const int ERROR_WRITE_PROTECT = 19;
    private const int ERROR_SHARING_VIOLATION = SharingRetry.ERROR_SHARING_VIOLATION;
    private const int ERROR_LOCK_VIOLATION = 33;
    private const int ERROR_HANDLE_EOF = 38;
    private const int ERROR_HANDLE_DISK_FULL = 39;
    private const int ERROR_FILE_EXISTS = 80;
    private const int ERROR_DISK_FULL = 112;
    private const int ERROR_ALREADY_EXISTS = 183;
    private const int ERROR_DISK_QUOTA_EXCEEDED = 1295;

#pragma warning disable RS0030 // A simulation never uses the real disk.
    internal WindowsCalls()
        : this(new SharingRetry(Thread.Sleep)) { }
#pragma warning restore RS0030

    /// <summary>
    /// WriteFileGather accepts only whole pages and unbuffered files, so buffers are written one at a time.
    /// </summary>
    public int PiecesMax => 1;

    public long BytesMax => int.MaxValue;

    public SystemResult Open(string path, SystemOpen how, out SafeFileHandle handle)
    {
        uint access = how is SystemOpen.Read or SystemOpen.Directory ? GENERIC_READ : GENERIC_READ | GENERIC_WRITE;
        uint disposition = how switch
        {
            SystemOpen.Create => CREATE_NEW,
            SystemOpen.Lock => OPEN_ALWAYS,
            _ => OPEN_EXISTING,
        };
        uint flags = how == SystemOpen.Directory ? FILE_FLAG_BACKUP_SEMANTICS : 0;

        SystemResult opened = retry.Run(() => OpenOnce(path, access, disposition, flags));
        handle = Own(opened);
        return opened;
    }

    public SystemResult Read(SafeFileHandle handle, byte* buffer, int length, long offset)
    {
        WindowsOverlapped at = At(offset);
        uint read = 0;
        SystemResult result = Result(Kernel32.Read(handle, buffer, (uint)length, &read, &at));
        return result.Error == ERROR_HANDLE_EOF ? default : result with { Value = read };
    }

    public SystemResult Write(SafeFileHandle handle, IoVector* pieces, int count, long offset)
    {
        WindowsOverlapped at = At(offset);
        uint written = 0;
        return Result(Kernel32.Write(handle, pieces->Start, (uint)pieces->Length, &written, &at)) with
        {
            Value = written,
        };
    }

    public SystemResult Flush(SafeFileHandle handle) => Result(Kernel32.Flush(handle));

    public SystemResult FlushDirectory(SafeFileHandle handle) => default;

    public SystemResult SetLength(SafeFileHandle handle, long length) =>
        retry.Run(() =>
        {
            long end = length;
            return Result(Kernel32.SetInformation(handle, FileEndOfFileInfo, &end, sizeof(long)));
        });

    public SystemResult Length(SafeFileHandle handle)
    {
        long length = 0;
        return Result(Kernel32.Length(handle, &length)) with { Value = length };
    }

    // Other processes can't read a locked range. Lock one byte far beyond the contents, so that they can still read the
    // holder's name.
    public SystemResult Lock(SafeFileHandle handle)
    {
        WindowsOverlapped at = At(long.MaxValue - 1);
        return Result(Kernel32.Lock(handle, LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &at));
    }

    // Our handles are never inherited, so closing the handle releases the lock.
    public SystemResult Unlock(SafeFileHandle handle) => default;

    // FlushFileBuffers requires write access.
    public SystemResult OpenUnflushable(string file, out SafeFileHandle handle) =>
        Open(file, SystemOpen.Read, out handle);

    public SystemResult Exists(string path) => Result(Kernel32.Attributes(Long(path)) == uint.MaxValue ? 0 : 1);

    public SystemResult Rename(string path, string newPath) => retry.Run(() => RenameOnce(path, newPath));

    public SystemResult Delete(string path) => retry.Run(() => Result(Kernel32.Delete(Long(path))));

    public SystemResult CreateDirectory(string path) => Result(Kernel32.CreateDirectory(Long(path), 0));

    public bool IsInterrupted(int error) => false;

    public bool HasNoFlush(int error) => false;

    public DiskError Classify(int error) =>
        error switch
        {
            ERROR_DISK_FULL or ERROR_HANDLE_DISK_FULL or ERROR_DISK_QUOTA_EXCEEDED => DiskError.NoSpace,
            ERROR_FILE_NOT_FOUND or ERROR_PATH_NOT_FOUND => DiskError.NotFound,
            ERROR_FILE_EXISTS or ERROR_ALREADY_EXISTS => DiskError.Exists,
            ERROR_ACCESS_DENIED or ERROR_WRITE_PROTECT or ERROR_SHARING_VIOLATION => DiskError.Denied,
            ERROR_LOCK_VIOLATION => DiskError.Locked,
            _ => DiskError.Failed,
        };

    public string Describe(int error) =>
        $"{Marshal.GetPInvokeErrorMessage(error)} (error {error})"
        + (SharingRetry.IsConflict(error) ? ". Exclude the data directory from virus scanners and backup tools" : "");

    private static SystemResult OpenOnce(string path, uint access, uint disposition, uint flags)
    {
        nint opened = Kernel32.Open(Long(path), access, FILE_SHARE_ALL, 0, disposition, flags, 0);
        return new SystemResult(opened, opened == -1 ? Marshal.GetLastPInvokeError() : 0);
    }

    private static SafeFileHandle Own(SystemResult opened) => new((nint)opened.Value, ownsHandle: true);

    private static SystemResult RenameOnce(string path, string newPath)
    {
        // MoveFileEx reports an open target as ERROR_ACCESS_DENIED, even if all its handles allow deletion.
        SystemResult moved = Result(
            Kernel32.Move(Long(path), Long(newPath), MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH)
        );
        if (moved.Error != ERROR_ACCESS_DENIED)
        {
            return moved;
        }

        SystemResult opened = OpenOnce(
            path,
            DELETE,
            OPEN_EXISTING,
            FILE_FLAG_OPEN_REPARSE_POINT | FILE_FLAG_WRITE_THROUGH
        );
        using SafeFileHandle source = Own(opened);
        if (opened.Failed)
        {
            return opened;
        }

        if (!ReplaceOpenFile(source, Long(newPath)).Failed)
        {
            return default;
        }

        // A handle forbids deletion, or the file system lacks POSIX semantics, as FAT does. Unless we lack permission
        // to replace the target, the rename will succeed once the target is closed.
        SystemResult probed = OpenOnce(newPath, GENERIC_WRITE | DELETE, OPEN_EXISTING, 0);
        Own(probed).Dispose();
        return probed.Error is 0 or ERROR_SHARING_VIOLATION ? new SystemResult(0, ERROR_SHARING_VIOLATION) : moved;
    }

    // With POSIX semantics, handles to the replaced file stay valid (FILE_RENAME_INFORMATION in the documentation of
    // ntifs.h).
    private static SystemResult ReplaceOpenFile(SafeFileHandle source, string target)
    {
        ReadOnlySpan<byte> path = MemoryMarshal.AsBytes(target.AsSpan());
        byte[] information = new byte[sizeof(WindowsRenameInfo) + path.Length];
        path.CopyTo(information.AsSpan(WindowsRenameInfo.PathOffset));
        fixed (byte* start = information)
        {
            var header = (WindowsRenameInfo*)start;
            header->Flags = FILE_RENAME_FLAG_REPLACE_IF_EXISTS | FILE_RENAME_FLAG_POSIX_SEMANTICS;
            header->PathBytes = path.Length;
            return Result(Kernel32.SetInformation(source, FileRenameInfoEx, start, (uint)information.Length));
        }
    }

    private static SystemResult Result(int succeeded) => new(0, succeeded != 0 ? 0 : Marshal.GetLastPInvokeError());

    private static WindowsOverlapped At(long offset) =>
        new() { OffsetLow = unchecked((uint)offset), OffsetHigh = (uint)(offset >> 32) };

    // Without the prefix, paths are limited to 260 characters.
    private static string Long(string path) => path.StartsWith(@"\\", StringComparison.Ordinal) ? path : @"\\?\" + path;
}
