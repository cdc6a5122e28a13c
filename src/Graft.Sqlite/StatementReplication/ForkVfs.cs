#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A fork's VFS, which serves one database and one WAL, regardless of their names. Temporary files go to the disk.
/// </summary>
internal sealed unsafe class ForkVfs : IVfs
{
    private readonly Fork _fork;
    private readonly VfsTable* _under;
    private GCHandle _self;

    /// <summary>Builds the VFS table.</summary>
    /// <param name="fork">The fork, whose memory is freed when this object is disposed.</param>
    /// <param name="under">The VFS for temporary files.</param>
    internal ForkVfs(Fork fork, VfsTable* under)
    {
        _fork = fork;
        _under = under;
        _self = GCHandle.Alloc(this);
        Table = (VfsTable*)NativeMemory.AllocZeroed((nuint)sizeof(VfsTable));
        *Table = *under;
        Table->FileSize = Math.Max(FileHeader.Size, under->FileSize);
        Table->Next = null;
        Table->Data = GCHandle.ToIntPtr(_self);
        Table->Open = &OpenFile;
        Table->Delete = &DeleteFile;
        Table->Access = &AccessFile;
        Table->FullPathname = &DiskVfs.FullPathname;
        Table->Randomness = &Randomness;
        Table->Sleep = &Sleep;
        Table->CurrentTime = &CurrentTime;
        Table->CurrentTimeInt64 = &CurrentTimeInt64;
        Table->GetLastError = null;
    }

    /// <inheritdoc/>
    public VfsTable* Table { get; }

    /// <summary>The fork that an open file belongs to.</summary>
    internal static Fork ForkOf(FileHeader* file) => ((ForkVfs)GCHandle.FromIntPtr(file->Owner).Target!)._fork;

    /// <summary>Frees the VFS and the fork's memory, after the last connection is closed.</summary>
    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(Table);
            _fork.Free();
        }
    }

    private static ForkVfs Of(VfsTable* table) => (ForkVfs)GCHandle.FromIntPtr(table->Data).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OpenFile(VfsTable* table, byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        try
        {
            const int MainJournal = 0x800;
            int kind = flags & (SqliteVfs.MainDatabase | SqliteVfs.Wal);
            if (kind == 0 && (flags & MainJournal) == 0)
            {
                VfsTable* under = Of(table)._under;
                return under->Open(under, path, file, flags, flagsOut);
            }

            file->Methods = null;
            if (kind == 0)
            {
                return ResultCode.CannotOpen;
            }

            file->Owner = table->Data;
            file->Kind = kind;
            file->Methods = ForkFileMethods.Table;
            if (flagsOut != null)
            {
                *flagsOut = flags;
            }

            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int DeleteFile(VfsTable* table, byte* path, int flush) => ResultCode.Ok;

    // Report that only the WAL exists. SQLite uses a WAL if it finds one (pagerOpenWalIfPresent in pager.c), and would
    // roll back a journal (hasHotJournal).
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AccessFile(VfsTable* table, byte* path, int flags, int* result)
    {
        try
        {
            *result = SqliteLibrary.Span(path).EndsWith("-wal"u8) ? 1 : 0;
            return ResultCode.Ok;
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
            VfsTable* under = Of(table)._under;
            return under->Randomness(under, count, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    // A fork never has to wait for a lock.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sleep(VfsTable* table, int microseconds) => 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTime(VfsTable* table, double* result)
    {
        try
        {
            VfsTable* under = Of(table)._under;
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
            VfsTable* under = Of(table)._under;
            return under->CurrentTimeInt64(under, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }
}
