#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// A VFS that replaces the system's and stores SQLite's files on an <see cref="IDisk"/>, such as an in-memory disk or
/// one that simulates power loss from a seed.
/// </summary>
/// <remarks>
/// This VFS makes the same calls in the same order as SQLite's Unix VFS, and fsyncs exactly the same files and
/// directories. Locks and the WAL index are shared only within the process, so no other process may open the files.
/// This VFS is never registered directly, only through a wrapping <see cref="SqliteVfs"/>.
/// </remarks>
internal sealed unsafe class DiskVfs : IVfs
{
    private const int OpenReadOnly = 0x1;
    private const int OpenCreate = 0x4;
    private const int DeleteOnClose = 0x8;

    // The journal types, whose directory entries must be durable before their contents are.
    private const int Journals = 0x800 | 0x4000 | SqliteVfs.Wal;
    private const int AccessExists = 0;
    private const int InputOutputFlushDirectory = ResultCode.InputOutput | (5 << 8);
    private const int InputOutputDelete = ResultCode.InputOutput | (10 << 8);
    private const int InputOutputAccess = ResultCode.InputOutput | (13 << 8);
    private const int InputOutputDeleteNothing = ResultCode.InputOutput | (23 << 8);
    private const double MillisecondsPerDay = 86_400_000;

    private readonly IDisk _disk;
    private readonly TimeProvider _time;
    private readonly Dictionary<string, SharedFile> _shared = new(StringComparer.Ordinal);
    private GCHandle _self;

    /// <summary>Builds the VFS table.</summary>
    /// <param name="library">The library whose connections use it.</param>
    /// <param name="disk">
    /// A disk rooted at the database's directory. The directory part of SQLite's paths is ignored.
    /// </param>
    /// <param name="time">The clock for readers.</param>
    internal DiskVfs(SqliteLibrary library, IDisk disk, TimeProvider time)
    {
        (_disk, _time) = (disk, time);
        _self = GCHandle.Alloc(this);
        Table = (VfsTable*)NativeMemory.AllocZeroed((nuint)sizeof(VfsTable));
        *Table = *library.VfsFind(null);
        Table->FileSize = FileHeader.Size;
        Table->Next = null;
        Table->Data = GCHandle.ToIntPtr(_self);
        Table->Open = &OpenFile;
        Table->Delete = &DeleteFile;
        Table->Access = &AccessFile;
        Table->FullPathname = &FullPathname;
        Table->Sleep = &Sleep;
        Table->CurrentTime = &CurrentTime;
        Table->CurrentTimeInt64 = &CurrentTimeInt64;
        Table->GetLastError = null;
    }

    /// <inheritdoc/>
    public VfsTable* Table { get; }

    /// <summary>Frees the VFS, which must no longer be in use.</summary>
    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(Table);
        }
    }

    /// <summary>Fsyncs the directory.</summary>
    internal int FlushNames()
    {
        try
        {
            _disk.FlushDirectory(string.Empty);
            return ResultCode.Ok;
        }
        catch (Exception)
        {
            return InputOutputFlushDirectory;
        }
    }

    /// <summary>Releases a reference to a file's shared state when the file is closed.</summary>
    internal void Forget(SharedFile shared)
    {
        lock (_shared)
        {
            if (--shared.Users == 0)
            {
                _shared.Remove(shared.Name);
            }
        }
    }

    private static DiskVfs Of(VfsTable* table) => (DiskVfs)GCHandle.FromIntPtr(table->Data).Target!;

    private static string NameOf(byte* path) =>
        Path.GetFileName(Encoding.UTF8.GetString(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(path)));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OpenFile(VfsTable* table, byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        try
        {
            file->Methods = null;
            DiskVfs vfs = Of(table);
            string name = NameOf(path);
            DiskAccess access = vfs._disk.FileExists(name)
                ? (flags & OpenReadOnly) != 0
                    ? DiskAccess.Read
                    : DiskAccess.ReadWrite
                : (flags & OpenCreate) != 0
                    ? DiskAccess.Create
                    : throw new DiskException(DiskError.NotFound, "open", name, "no such file");
            IDiskFile opened = vfs._disk.Open(name, access);
            if ((flags & DeleteOnClose) != 0)
            {
                // Unlink the file now. The open handle stays usable, and a killed process leaves nothing behind.
                vfs._disk.Delete(name);
            }

            var vfsFile = new DiskVfsFile(vfs, opened, vfs.Share(name))
            {
                SyncsDirectory = (flags & OpenCreate) != 0 && (flags & Journals) != 0,
            };
            ManagedFileMethods.Open(file, vfsFile, flags, flagsOut);
            return ResultCode.Ok;
        }
        catch (DiskException full) when (full.Error == DiskError.NoSpace)
        {
            return ResultCode.Full;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.CannotOpen);
        }
    }

    private SharedFile Share(string name)
    {
        lock (_shared)
        {
            if (!_shared.TryGetValue(name, out SharedFile? shared))
            {
                _shared.Add(name, shared = new SharedFile(name));
            }

            shared.Users++;
            return shared;
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int DeleteFile(VfsTable* table, byte* path, int flush)
    {
        try
        {
            DiskVfs vfs = Of(table);
            vfs._disk.Delete(NameOf(path));
            return (flush & 1) != 0 ? vfs.FlushNames() : ResultCode.Ok;
        }
        catch (DiskException missing) when (missing.Error == DiskError.NotFound)
        {
            return InputOutputDeleteNothing;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputDelete);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AccessFile(VfsTable* table, byte* path, int flags, int* result)
    {
        try
        {
            *result = 0;
            DiskVfs vfs = Of(table);
            string name = NameOf(path);
            if (vfs._disk.FileExists(name))
            {
                using IDiskFile file = vfs._disk.Open(name, DiskAccess.Read);

                // An empty file counts as missing: a journal truncated to zero has nothing to roll back.
                *result = flags != AccessExists || file.Length > 0 ? 1 : 0;
            }

            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputAccess);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int FullPathname(VfsTable* table, byte* path, int capacity, byte* result)
    {
        try
        {
            ReadOnlySpan<byte> whole = MemoryMarshal.CreateReadOnlySpanFromNullTerminated(path);
            if (whole.Length >= capacity)
            {
                return ResultCode.CannotOpen;
            }

            whole.CopyTo(new Span<byte>(result, capacity));
            result[whole.Length] = 0;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    // Nothing waits for a lock here, and a sleeping thread would stall a simulation.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sleep(VfsTable* table, int microseconds) => 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTime(VfsTable* table, double* result)
    {
        try
        {
            *result = Of(table).JulianMilliseconds() / MillisecondsPerDay;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTimeInt64(VfsTable* table, long* result)
    {
        try
        {
            *result = Of(table).JulianMilliseconds();
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    private long JulianMilliseconds() => _time.GetUtcNow().ToUnixTimeMilliseconds() + SqliteVfs.JulianDayOfUnixEpoch;
}
