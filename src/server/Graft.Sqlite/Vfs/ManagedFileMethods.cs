#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>The I/O callbacks that SQLite calls on an <see cref="IManagedFile"/>.</summary>
internal static unsafe class ManagedFileMethods
{
    private const int PragmaControl = 14;
    private const int NotFound = 12;

    private static readonly FileMethods* Table = MakeTable();

    /// <summary>Initializes SQLite's file object. The <see cref="FileHeader.Kind"/> holds the lock level.</summary>
    internal static void Open(FileHeader* file, IManagedFile target, int flags, int* flagsOut)
    {
        file->Owner = GCHandle.ToIntPtr(GCHandle.Alloc(target));
        file->Kind = (long)FileLock.None;
        file->Methods = Table;
        if (flagsOut != null)
        {
            *flagsOut = flags;
        }
    }

    private static IManagedFile Of(FileHeader* file) => (IManagedFile)GCHandle.FromIntPtr(file->Owner).Target!;

    private static int RecordLock(FileHeader* file, IManagedFile target, FileLock level)
    {
        bool isLocked = level != FileLock.None;
        if (isLocked != ((FileLock)file->Kind != FileLock.None))
        {
            target.OnLockChanged(isLocked);
        }

        file->Kind = (long)level;
        return ResultCode.Ok;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(FileHeader* file)
    {
        try
        {
            IManagedFile target = Of(file);
            RecordLock(file, target, FileLock.None);
            GCHandle.FromIntPtr(file->Owner).Free();
            target.OnClosed();
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(FileHeader* file, byte* bytes, int count, long offset)
    {
        try
        {
            return Of(file).Read(new Span<byte>(bytes, count), offset);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutputRead);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(FileHeader* file, byte* bytes, int count, long offset)
    {
        try
        {
            return Of(file).Write(new ReadOnlySpan<byte>(bytes, count), offset);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(FileHeader* file, long size)
    {
        try
        {
            return Of(file).Truncate(size);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Flush(FileHeader* file, int flags)
    {
        try
        {
            return Of(file).Flush();
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Size(FileHeader* file, long* size)
    {
        try
        {
            return Of(file).ReadLength(size);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Lock(FileHeader* file, int level)
    {
        try
        {
            IManagedFile target = Of(file);
            return target.TryLock((FileLock)level)
                ? RecordLock(file, target, (FileLock)Math.Max(level, file->Kind))
                : ResultCode.Busy;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Unlock(FileHeader* file, int level)
    {
        try
        {
            IManagedFile target = Of(file);
            target.Unlock((FileLock)level);
            return RecordLock(file, target, (FileLock)Math.Min(level, file->Kind));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CheckReservedLock(FileHeader* file, int* result)
    {
        try
        {
            *result = Of(file).IsReserved ? 1 : 0;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    // SQLite offers each authorized pragma to the VFS first, as an array of result, name and argument (sqlite3Pragma in
    // pragma.c). Clients expect WAL mode, but really switching to that mode would change the header.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Control(FileHeader* file, int operation, void* argument)
    {
        try
        {
            byte** pragma = (byte**)argument;
            if (
                operation != PragmaControl
                || Of(file).SupportsWal
                || !OwnNames.Is(SqliteLibrary.Span(pragma[1]), "journal_mode"u8)
            )
            {
                return NotFound;
            }

            pragma[0] = LocalTime.CurrentConnection!.AnswerJournalMode("wal"u8);
            return pragma[0] == null ? ResultCode.NoMemory : ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SectorSize(FileHeader* file)
    {
        try
        {
            return Of(file).SectorBytes;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Characteristics(FileHeader* file)
    {
        try
        {
            return (int)Of(file).Characteristics;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int MapShared(FileHeader* file, int region, int size, int extend, void** result)
    {
        try
        {
            return Of(file).MapShared(region, size, extend != 0, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int LockShared(FileHeader* file, int offset, int count, int flags)
    {
        try
        {
            return Of(file).LockShared(offset, count, (MemoryLockFlags)flags) ? ResultCode.Ok : ResultCode.Busy;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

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
    private static int UnmapShared(FileHeader* file, int delete)
    {
        try
        {
            Of(file).UnmapShared();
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
        methods->Lock = &Lock;
        methods->Unlock = &Unlock;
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
