#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A VFS that serves the files of one private database, and uses an underlying VFS for other files, the clock and
/// random numbers.
/// </summary>
internal abstract unsafe class LayeredVfs : IVfs
{
    protected const int MainJournal = 0x800;

    private GCHandle _self;

    protected LayeredVfs(VfsTable* under)
    {
        Under = under;
        _self = GCHandle.Alloc(this);
        Table = (VfsTable*)NativeMemory.AllocZeroed((nuint)sizeof(VfsTable));
        *Table = *under;
        Table->FileSize = Math.Max(FileHeader.Size, under->FileSize);
        Table->Next = null;
        Table->Data = GCHandle.ToIntPtr(_self);
        Table->Open = &OpenFile;
        Table->Delete = &DeleteFile;
        Table->Access = &AccessFile;
        Table->FullPathname = &FullPathname;
        Table->Randomness = &Randomness;
        Table->Sleep = &Sleep;
        Table->CurrentTime = &CurrentTime;
        Table->CurrentTimeInt64 = &CurrentTimeInt64;
        Table->GetLastError = null;
    }

    /// <inheritdoc/>
    public VfsTable* Table { get; }

    protected VfsTable* Under { get; }

    /// <summary>Frees the VFS, after the last connection is closed.</summary>
    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(Table);
            OnDisposed();
        }
    }

    /// <summary>Opens any file, whether or not this VFS serves it, and returns the SQLite result code.</summary>
    protected abstract int Open(byte* path, FileHeader* file, int flags, int* flagsOut);

    /// <summary>Whether this VFS serves a path. Deleting such a path has no effect.</summary>
    protected abstract bool IsOwn(byte* path);

    /// <summary>Whether to report that a path exists. Called only for paths that this VFS serves.</summary>
    protected abstract bool Exists(byte* path);

    protected abstract void OnDisposed();

    private static LayeredVfs Of(VfsTable* table) => (LayeredVfs)GCHandle.FromIntPtr(table->Data).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OpenFile(VfsTable* table, byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        try
        {
            return Of(table).Open(path, file, flags, flagsOut);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int DeleteFile(VfsTable* table, byte* path, int flush)
    {
        try
        {
            LayeredVfs vfs = Of(table);
            return vfs.IsOwn(path) ? ResultCode.Ok : vfs.Under->Delete(vfs.Under, path, flush);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AccessFile(VfsTable* table, byte* path, int flags, int* result)
    {
        try
        {
            LayeredVfs vfs = Of(table);
            bool isOwn = vfs.IsOwn(path);
            *result = isOwn && vfs.Exists(path) ? 1 : 0;
            return isOwn ? ResultCode.Ok : vfs.Under->Access(vfs.Under, path, flags, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int FullPathname(VfsTable* table, byte* path, int capacity, byte* result)
    {
        try
        {
            if (!Of(table).IsOwn(path))
            {
                VfsTable* under = Of(table).Under;
                return under->FullPathname(under, path, capacity, result);
            }

            int length = SqliteLibrary.Span(path).Length + 1;
            return new ReadOnlySpan<byte>(path, length).TryCopyTo(new Span<byte>(result, capacity))
                ? ResultCode.Ok
                : ResultCode.CannotOpen;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Randomness(VfsTable* table, int count, byte* result)
    {
        try
        {
            VfsTable* under = Of(table).Under;
            return under->Randomness(under, count, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    // A connection to a private database never has to wait for a lock.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sleep(VfsTable* table, int microseconds) => 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTime(VfsTable* table, double* result)
    {
        try
        {
            VfsTable* under = Of(table).Under;
            return under->CurrentTime(under, result);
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
            VfsTable* under = Of(table).Under;
            return under->CurrentTimeInt64(under, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }
}
