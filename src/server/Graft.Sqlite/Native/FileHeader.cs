using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The header of a file object that SQLite allocates for one of our VFSs. For a <see cref="SqliteVfs"/>, the underlying
/// VFS's file object follows the header.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct FileHeader
{
    /// <summary>The offset of the underlying file object, a multiple of 8 for alignment.</summary>
    internal const int Size = 40;

    /// <summary>SQLite's own field, and the only one that we access in the underlying VFS's file object.</summary>
    internal FileMethods* Methods;

    /// <summary>
    /// A handle to the managed object that owns the file, such as a <see cref="SqliteVfs"/> or a
    /// <see cref="DiskVfsFile"/>.
    /// </summary>
    internal nint Owner;

    /// <summary>The open flags that identify the file's type.</summary>
    internal long Kind;

    /// <summary>
    /// The name that we gave a temporary file, which must stay allocated while the file is open; null for other files.
    /// </summary>
    internal byte* OwnName;

    /// <summary>The number of bytes that the file has reserved from the temporary file budget.</summary>
    internal long Taken;
}
