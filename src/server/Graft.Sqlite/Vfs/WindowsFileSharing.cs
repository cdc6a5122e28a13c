#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Allows the files of a generation to be renamed and deleted on Windows while SQLite has them open.</summary>
/// <remarks>
/// Queries and snapshots can outlive their generation, and a failed fsync must be recorded by a rename at once. But
/// SQLite's Windows VFS opens files without <c>FILE_SHARE_DELETE</c>, and has no option for it, so this class replaces
/// the VFS's <c>CreateFileW</c> (<c>winSetSystemCall</c> in os_win.c). An application may use the same library for its
/// own databases, whose share mode stays the same.
/// </remarks>
internal static unsafe class WindowsFileSharing
{
    private const uint FileShareDelete = 4;
    private const int InvalidHandle = -1;

    private static nint _createFile;

    /// <summary>Applies to files that the library opens from now on. Idempotent and thread-safe.</summary>
    internal static void AllowDeletion(SqliteLibrary library)
    {
        if (!OperatingSystem.IsWindows())
        {
            return;
        }

        delegate* unmanaged[Stdcall]<char*, uint, uint, nint, uint, uint, nint, nint> replacement = &CreateFile;
        fixed (byte* vfsName = "win32\0"u8)
        fixed (byte* callName = "CreateFileW\0"u8)
        {
            VfsTable* vfs = library.VfsFind(vfsName);
            if (vfs != null && vfs->GetSystemCall(vfs, callName) is not 0 and var original)
            {
                // Later calls may find the replacement instead of the system's function.
                Interlocked.CompareExchange(ref _createFile, original, 0);
                _ = vfs->SetSystemCall(vfs, callName, (nint)replacement);
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvStdcall)])]
    private static nint CreateFile(
        char* path,
        uint access,
        uint share,
        nint security,
        uint disposition,
        uint flags,
        nint template
    )
    {
        try
        {
            if (Generations.IsStateFile(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(path)))
            {
                share |= FileShareDelete;
            }

            // SQLite calls GetLastError next, so nothing may follow this call.
            var create = (delegate* unmanaged[Stdcall]<char*, uint, uint, nint, uint, uint, nint, nint>)_createFile;
            return create(path, access, share, security, disposition, flags, template);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, InvalidHandle);
        }
    }
}
