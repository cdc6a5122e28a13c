#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <content>The VFS table. Other files, the clock and random numbers come from the underlying VFS.</content>
internal sealed unsafe partial class PageVfs
{
    private VfsTable* CreateTable()
    {
        var table = (VfsTable*)NativeMemory.AllocZeroed((nuint)sizeof(VfsTable));
        *table = *Under;
        table->FileSize = Math.Max(FileHeader.Size, Under->FileSize);
        table->Next = null;
        table->Data = GCHandle.ToIntPtr(_self);
        table->Open = &OpenFile;
        table->Delete = &DeleteFile;
        table->Access = &AccessFile;
        table->FullPathname = &FullPathname;
        table->Randomness = &Randomness;
        table->Sleep = &Sleep;
        table->CurrentTime = &CurrentTime;
        table->CurrentTimeInt64 = &CurrentTimeInt64;
        table->GetLastError = null;
        return table;
    }

    private static PageVfs Of(VfsTable* table) => (PageVfs)GCHandle.FromIntPtr(table->Data).Target!;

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
            VfsTable* under = Of(table).Under;
            return IsOwn(path) ? ResultCode.Ok : under->Delete(under, path, flush);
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
            // Report that no journal or WAL exists. SQLite would roll back a journal that nobody has locked
            // (hasHotJournal in pager.c), and would use a WAL (pagerOpenWalIfPresent).
            VfsTable* under = Of(table).Under;
            *result = 0;
            return IsOwn(path) ? ResultCode.Ok : under->Access(under, path, flags, result);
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
            if (!IsOwn(path))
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
