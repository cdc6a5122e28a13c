#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <content>The table of file methods, and the methods for sizes, locks and shared memory.</content>
internal sealed unsafe partial class SqliteVfs
{
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Size(FileHeader* file, long* size)
    {
        try
        {
            return Under(file)->Methods->Size(Under(file), size);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int LockFile(FileHeader* file, int level)
    {
        try
        {
            return Under(file)->Methods->Lock(Under(file), level);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int UnlockFile(FileHeader* file, int level)
    {
        try
        {
            return Under(file)->Methods->Unlock(Under(file), level);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CheckReservedLock(FileHeader* file, int* result)
    {
        try
        {
            return Under(file)->Methods->CheckReservedLock(Under(file), result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Control(FileHeader* file, int operation, void* argument)
    {
        try
        {
            return Under(file)->Methods->Control(Under(file), operation, argument);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SectorSize(FileHeader* file)
    {
        try
        {
            return Under(file)->Methods->SectorSize(Under(file));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Characteristics(FileHeader* file)
    {
        try
        {
            return Under(file)->Methods->Characteristics(Under(file));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int MapShared(FileHeader* file, int page, int size, int extend, void** result)
    {
        try
        {
            int code;
            do
            {
                code = Under(file)->Methods->MapShared(Under(file), page, size, extend, result);
            } while (code == ResultCode.InputOutputSharedSize && Of(file).OnDiskFull?.Invoke() == true);
            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int LockShared(FileHeader* file, int offset, int count, int flags)
    {
        try
        {
            return Under(file)->Methods->LockShared(Under(file), offset, count, flags);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void SharedBarrier(FileHeader* file)
    {
        try
        {
            Under(file)->Methods->SharedBarrier(Under(file));
        }
        catch (Exception exception)
        {
            _ = CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int UnmapShared(FileHeader* file, int delete)
    {
        try
        {
            return Under(file)->Methods->UnmapShared(Under(file), delete);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    private static FileMethods* MakeMethods()
    {
        var methods = (FileMethods*)NativeMemory.AllocZeroed((nuint)sizeof(FileMethods));

        // Version 2 includes shared memory. Version 3 would add memory-mapped I/O, whose errors arrive as signals.
        methods->Version = 2;
        methods->Close = &Close;
        methods->Read = &Read;
        methods->Write = &Write;
        methods->Truncate = &Truncate;
        methods->Flush = &Flush;
        methods->Size = &Size;
        methods->Lock = &LockFile;
        methods->Unlock = &UnlockFile;
        methods->CheckReservedLock = &CheckReservedLock;
        methods->Control = &Control;
        methods->SectorSize = &SectorSize;
        methods->Characteristics = &Characteristics;
        methods->MapShared = &MapShared;
        methods->LockShared = &LockShared;
        methods->SharedBarrier = &SharedBarrier;
        methods->UnmapShared = &UnmapShared;
        return methods;
    }
}
