using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A file that Graft opens directly through a VFS, without a connection. Use from one thread at a time.
/// </summary>
/// <remarks>
/// SQLite's Unix VFS tracks all descriptors of a database file, and defers closing them while a connection in this
/// process holds a lock, because a close would release the lock (<c>unixClose</c> in os_unix.c).
/// </remarks>
internal sealed unsafe class VfsFile : IDisposable
{
    // SQLite's Unix VFS reads and writes less than 128 KiB per call (seekAndRead and seekAndWriteFd in os_unix.c).
    private const int CallBytesMax = 64 << 10;

    private const int OpenReadOnly = 0x1;
    private const int OpenTemporary = 0x2 | 0x4 | 0x8 | 0x10 | 0x400;

    // SQLite's VFS keeps the pointer to the name, and reads past its NUL for URI parameters.
    private readonly byte* _name;
    private readonly FileHeader* _file;
    private bool _disposed;

    private VfsFile(VfsTable* vfs, string path)
    {
        ReadOnlySpan<byte> bytes = SqliteLibrary.Terminated(path);
        _name = (byte*)NativeMemory.AllocZeroed((nuint)bytes.Length + 4);
        bytes.CopyTo(new Span<byte>(_name, bytes.Length));
        _file = (FileHeader*)NativeMemory.AllocZeroed((nuint)vfs->FileSize);
    }

    /// <summary>Opens an existing database file for reading.</summary>
    /// <param name="vfs">The VFS that holds the file.</param>
    /// <param name="path">The file's path.</param>
    /// <returns>Null if it cannot be opened.</returns>
    internal static VfsFile? OpenToRead(VfsTable* vfs, string path) =>
        Open(vfs, path, OpenReadOnly | SqliteVfs.MainDatabase);

    /// <summary>Creates a file that is deleted when it is closed or the process exits.</summary>
    /// <returns>Null if it cannot be created.</returns>
    internal static VfsFile? MakeTemporary(VfsTable* vfs, string path) => Open(vfs, path, OpenTemporary);

    public void Dispose()
    {
        if (!_disposed)
        {
            _disposed = true;
            if (_file->Methods != null)
            {
                _ = _file->Methods->Close(_file);
            }

            NativeMemory.Free(_file);
            NativeMemory.Free(_name);
        }
    }

    /// <summary>Reads at an offset. Bytes past the end of the file are zero.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Read(Span<byte> bytes, long offset)
    {
        int code = ResultCode.Ok;
        fixed (byte* start = bytes)
        {
            for (int at = 0; at < bytes.Length && IsRead(code); at += CallBytesMax)
            {
                code = _file->Methods->Read(_file, start + at, Math.Min(CallBytesMax, bytes.Length - at), offset + at);
            }
        }

        return code;
    }

    /// <summary>Writes at an offset.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        int code = ResultCode.Ok;
        fixed (byte* start = bytes)
        {
            for (int at = 0; at < bytes.Length && code == ResultCode.Ok; at += CallBytesMax)
            {
                code = _file->Methods->Write(_file, start + at, Math.Min(CallBytesMax, bytes.Length - at), offset + at);
            }
        }

        return code;
    }

    /// <summary>Sets the file's length.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Truncate(long length) => _file->Methods->Truncate(_file, length);

    /// <summary>Opens a file with SQLite's open flags.</summary>
    /// <returns>Null if it cannot be opened.</returns>
    internal static VfsFile? Open(VfsTable* vfs, string path, int flags, out int code)
    {
        var file = new VfsFile(vfs, path);
        int flagsOut;
        code = vfs->Open(vfs, file._name, file._file, flags, &flagsOut);
        if (code == ResultCode.Ok)
        {
            return file;
        }

        file.Dispose();
        return null;
    }

    private static bool IsRead(int code) => code is ResultCode.Ok or ResultCode.InputOutputShortRead;

    private static VfsFile? Open(VfsTable* vfs, string path, int flags) => Open(vfs, path, flags, out _);
}
