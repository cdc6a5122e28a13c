#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>The I/O callbacks that SQLite calls on an <see cref="IManagedFile"/>.</summary>
internal static unsafe class ManagedFileMethods
{
    private const int SectorBytes = 512;
    private const int PragmaControl = 14;
    private const int NotFound = 12;

    // With these characteristics, SQLite writes the journal's header once and doesn't fsync the journal before the
    // database (writeJournalHdr and syncJournal in pager.c).
    private const int SafeAppend = 0x200;
    private const int Sequential = 0x400;
    private const int PowersafeOverwrite = 0x1000;

    private static readonly FileMethods* Table = MakeTable();

    /// <summary>Initializes SQLite's file object. The <see cref="FileHeader.Kind"/> holds the lock level.</summary>
    internal static void Open(FileHeader* file, IManagedFile target)
    {
        file->Owner = GCHandle.ToIntPtr(GCHandle.Alloc(target));
        file->Kind = (long)FileLock.None;
        file->Methods = Table;
    }

    private static IManagedFile Of(FileHeader* file) => (IManagedFile)GCHandle.FromIntPtr(file->Owner).Target!;

    // No other connection can change the pages, so a lock only marks a transaction.
    private static int SetLock(FileHeader* file, FileLock level)
    {
        bool isLocked = level != FileLock.None;
        if (isLocked != ((FileLock)file->Kind != FileLock.None))
        {
            Of(file).OnLockChanged(isLocked);
        }

        file->Kind = (long)level;
        return ResultCode.Ok;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(FileHeader* file)
    {
        try
        {
            SetLock(file, FileLock.None);
            IManagedFile target = Of(file);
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
    private static int Flush(FileHeader* file, int flags) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Size(FileHeader* file, long* size)
    {
        try
        {
            *size = Of(file).Length;
            return ResultCode.Ok;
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
            return SetLock(file, (FileLock)Math.Max(level, file->Kind));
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
            return SetLock(file, (FileLock)Math.Min(level, file->Kind));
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
            *result = 0;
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
            if (operation != PragmaControl || !OwnNames.Is(SqliteLibrary.Span(pragma[1]), "journal_mode"u8))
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
    private static int SectorSize(FileHeader* file) => SectorBytes;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Characteristics(FileHeader* file) => SafeAppend | Sequential | PowersafeOverwrite;

    // The SqliteVfs above offers shared memory for every file. SQLite requests it only for a header in WAL format.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int MapShared(FileHeader* file, int region, int size, int extend, void** result) =>
        ResultCode.InputOutput;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int UnmapShared(FileHeader* file, int delete) => ResultCode.Ok;

    private static FileMethods* MakeTable()
    {
        var methods = (FileMethods*)NativeMemory.AllocZeroed((nuint)sizeof(FileMethods));
        methods->Version = 1;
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
        methods->UnmapShared = &UnmapShared;
        return methods;
    }
}
