#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>The I/O callbacks that SQLite calls on the files of a <see cref="DiskVfs"/>.</summary>
internal static unsafe class DiskFileMethods
{
    // SQLite's defaults for an unknown disk: sectors are the size of a page, and a write does not affect neighboring
    // bytes.
    private const int SectorBytes = 4096;
    private const int PowersafeOverwrite = 0x1000;
    private const int InputOutputWrite = ResultCode.InputOutput | (3 << 8);
    private const int InputOutputTruncate = ResultCode.InputOutput | (6 << 8);
    private const int InputOutputSize = ResultCode.InputOutput | (7 << 8);
    private const int UnknownControl = 12;

    internal static readonly FileMethods* Table = MakeTable();

    private static DiskVfsFile Of(FileHeader* head) => (DiskVfsFile)GCHandle.FromIntPtr(head->Owner).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(FileHeader* head)
    {
        try
        {
            DiskVfsFile file = Of(head);
            GCHandle.FromIntPtr(head->Owner).Free();
            file.Shared.Release(file);
            file.Vfs.Forget(file.Shared);
            file.File.Dispose();
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(FileHeader* head, byte* bytes, int count, long offset)
    {
        try
        {
            var buffer = new Span<byte>(bytes, count);
            int done = Of(head).File.ReadAll(buffer, offset);
            buffer[done..].Clear();
            return done == count ? ResultCode.Ok : ResultCode.InputOutputShortRead;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutputRead);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(FileHeader* head, byte* bytes, int count, long offset)
    {
        try
        {
            Of(head).File.Write(new ReadOnlySpan<byte>(bytes, count), offset);
            return ResultCode.Ok;
        }
        catch (DiskException full) when (full.Error == DiskError.NoSpace)
        {
            return ResultCode.Full;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputWrite);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(FileHeader* head, long size)
    {
        try
        {
            Of(head).File.SetLength(size);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputTruncate);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Flush(FileHeader* head, int flags)
    {
        try
        {
            DiskVfsFile file = Of(head);
            file.File.Flush();
            bool flushesNames = file.SyncsDirectory;
            file.SyncsDirectory = false;
            return flushesNames ? file.Vfs.FlushNames() : ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutputFlush);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Size(FileHeader* head, long* size)
    {
        try
        {
            *size = Of(head).File.Length;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputSize);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int LockFile(FileHeader* head, int level)
    {
        try
        {
            DiskVfsFile file = Of(head);
            return file.Shared.TryLock(file, (FileLock)level) ? ResultCode.Ok : ResultCode.Busy;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int UnlockFile(FileHeader* head, int level)
    {
        try
        {
            DiskVfsFile file = Of(head);
            file.Shared.Unlock(file, (FileLock)level);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CheckReservedLock(FileHeader* head, int* result)
    {
        try
        {
            *result = Of(head).Shared.IsReserved ? 1 : 0;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Control(FileHeader* head, int operation, void* argument) => UnknownControl;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SectorSize(FileHeader* head) => SectorBytes;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Characteristics(FileHeader* head) => PowersafeOverwrite;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int MapShared(FileHeader* head, int region, int size, int extend, void** result)
    {
        try
        {
            DiskVfsFile file = Of(head);
            *result = file.Shared.Map(file, region, size, extend != 0);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int LockShared(FileHeader* head, int offset, int count, int flags)
    {
        try
        {
            DiskVfsFile file = Of(head);
            return file.Shared.LockMemory(file, offset, count, (MemoryLockFlags)flags)
                ? ResultCode.Ok
                : ResultCode.Busy;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void SharedBarrier(FileHeader* head)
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
    private static int UnmapShared(FileHeader* head, int delete)
    {
        try
        {
            DiskVfsFile file = Of(head);
            file.Shared.Unmap(file);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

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
