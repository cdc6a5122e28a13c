#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>The I/O callbacks that SQLite calls on a fork's files.</summary>
internal static unsafe class ForkFileMethods
{
    private const int SectorBytes = 4096;
    private const int PowersafeOverwrite = 0x1000;
    private const int Sequential = 0x400;
    private const int UnknownControl = 12;

    internal static readonly FileMethods* Table = MakeTable();

    private static Fork Of(FileHeader* file) => ForkVfs.ForkOf(file);

    private static bool IsWal(FileHeader* file) => file->Kind == SqliteVfs.Wal;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(FileHeader* file) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(FileHeader* file, byte* bytes, int count, long offset)
    {
        try
        {
            return Of(file).Read(IsWal(file), new Span<byte>(bytes, count), offset);
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutputRead);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(FileHeader* file, byte* bytes, int count, long offset)
    {
        try
        {
            return Of(file).Write(IsWal(file), new ReadOnlySpan<byte>(bytes, count), offset);
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutput);
        }
    }

    // Only checkpoints truncate the database, and a fork has none.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(FileHeader* file, long size)
    {
        try
        {
            return IsWal(file) ? ResultCode.Ok : ResultCode.ReadOnly;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Flush(FileHeader* file, int flags) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Size(FileHeader* file, long* size)
    {
        try
        {
            *size = Of(file).Length(IsWal(file));
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    // No other connection sees these files, so there's nothing to lock.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Lock(FileHeader* file, int level) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CheckReservedLock(FileHeader* file, int* result)
    {
        try
        {
            *result = 0;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Control(FileHeader* file, int operation, void* argument) => UnknownControl;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SectorSize(FileHeader* file) => SectorBytes;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Characteristics(FileHeader* file) => PowersafeOverwrite | Sequential;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int MapShared(FileHeader* file, int region, int size, int extend, void** result)
    {
        try
        {
            *result = Of(file).MapIndex(region, extend != 0);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int LockShared(FileHeader* file, int offset, int count, int flags) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void SharedBarrier(FileHeader* file)
    {
        try
        {
            Interlocked.MemoryBarrier();
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int UnmapShared(FileHeader* file, int delete) => ResultCode.Ok;

    private static FileMethods* MakeTable()
    {
        var methods = (FileMethods*)NativeMemory.AllocZeroed((nuint)sizeof(FileMethods));
        methods->Version = 2;
        methods->Close = &Close;
        methods->Read = &Read;
        methods->Write = &Write;
        methods->Truncate = &Truncate;
        methods->Flush = &Flush;
        methods->Size = &Size;
        methods->Lock = &Lock;
        methods->Unlock = &Lock;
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
