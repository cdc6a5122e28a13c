using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>The native layout of <c>sqlite3_io_methods</c>.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct FileMethods
{
    internal int Version;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int> Close;
    internal delegate* unmanaged[Cdecl]<FileHeader*, byte*, int, long, int> Read;
    internal delegate* unmanaged[Cdecl]<FileHeader*, byte*, int, long, int> Write;
    internal delegate* unmanaged[Cdecl]<FileHeader*, long, int> Truncate;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, int> Flush;
    internal delegate* unmanaged[Cdecl]<FileHeader*, long*, int> Size;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, int> Lock;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, int> Unlock;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int*, int> CheckReservedLock;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, void*, int> Control;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int> SectorSize;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int> Characteristics;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, int, int, void**, int> MapShared;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, int, int, int> LockShared;
    internal delegate* unmanaged[Cdecl]<FileHeader*, void> SharedBarrier;
    internal delegate* unmanaged[Cdecl]<FileHeader*, int, int> UnmapShared;
    internal nint Fetch;
    internal nint Unfetch;
}
