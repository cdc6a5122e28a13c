#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The VFS that is registered for one database. It forwards file operations to the underlying VFS, records failures,
/// and controls the clock.
/// </summary>
/// <remarks>
/// Supplying the entry's time here makes all of SQLite's built-in date and time functions deterministic
/// (docs/internals/sqlite.md, D1). The writer's instance must be used from one thread at a time. Readers share a second
/// instance, which uses the real clock.
/// </remarks>
internal sealed unsafe partial class SqliteVfs : IDisposable, ICallbackOwner
{
    internal const int MainDatabase = 0x100;
    internal const int Wal = 0x80000;

    /// <summary>The Unix epoch as a Julian day number, in milliseconds.</summary>
    internal const long JulianDayOfUnixEpoch = 210_866_760_000_000;

    private const int KindMask = 0xFFF00;
    private const int TemporaryDatabaseOrJournal = 0x200 | 0x1000;
    private const int FlushNormal = 2;

    private static readonly FileMethods* Methods = MakeMethods();
    private static long _registered;

    private readonly SqliteLibrary _library;
    private readonly string _directory;
    private readonly VfsTable* _table;
    private readonly VfsTable* _under;
    private readonly bool _entryClock;
    private GCHandle _self;
    private FileHeader* _wal;
    private long _temporary;
    private long _time;

    /// <summary>Registers the VFS under a unique name.</summary>
    /// <param name="library">The library whose connections use it.</param>
    /// <param name="directory">The directory for temporary files.</param>
    /// <param name="under">The underlying VFS.</param>
    /// <param name="entryClock">
    /// Whether the time comes from <see cref="SetTime"/> rather than from the underlying VFS.
    /// </param>
    internal SqliteVfs(SqliteLibrary library, string directory, VfsTable* under, bool entryClock)
    {
        (_library, _directory, _entryClock) = (library, directory, entryClock);
        _under = under;
        Name = string.Create(CultureInfo.InvariantCulture, $"graft-{Interlocked.Increment(ref _registered)}");
        _self = GCHandle.Alloc(this);
        _table = (VfsTable*)NativeMemory.AllocZeroed((nuint)sizeof(VfsTable));
        *_table = *_under;
        _table->Version = Math.Min(2, _under->Version);
        _table->FileSize = FileHeader.Size + _under->FileSize;
        _table->Next = null;
        _table->Name = (byte*)Marshal.StringToCoTaskMemUTF8(Name);
        _table->Data = GCHandle.ToIntPtr(_self);
        _table->Open = &OpenFile;
        _table->Delete = &DeleteFile;
        _table->Access = &AccessFile;
        _table->FullPathname = &FullPathname;
        _table->Randomness = &Randomness;
        _table->Sleep = &Sleep;
        _table->CurrentTime = &CurrentTime;
        _table->CurrentTimeInt64 = &CurrentTimeInt64;
        _table->GetLastError = &GetLastError;

        // Extensions are never loaded, because they would run native code inside the node.
        (_table->DlOpen, _table->DlError, _table->DlSym, _table->DlClose) = (0, 0, 0, 0);
        int code = library.VfsRegister(_table, 0);
        if (code != ResultCode.Ok)
        {
            throw new SqliteException(
                code,
                $"Could not register the SQLite VFS: {SqliteLibrary.Text(library.ErrorText(code))}."
            );
        }
    }

    /// <summary>The name to pass to <c>open_v2</c>.</summary>
    internal string Name { get; }

    /// <summary>
    /// Whether an open, read, write, truncate or fsync has ever failed, or a callback has thrown. Later errors may then
    /// be caused by this machine rather than by the statement. Also true once <see cref="Stop"/> is set.
    /// </summary>
    internal bool SawFailure
    {
        get => field || IsStopped;
        private set;
    }

    /// <summary>Once set, no file is opened, read, written or deleted; null if connections are never stopped.</summary>
    internal StopFlag? Stop { get; set; }

    /// <summary>
    /// Whether an fsync of a database or WAL file has ever failed. The data may be lost, and a retry would falsely
    /// report success (docs/internals/statement-replication.md, J4).
    /// </summary>
    internal bool FlushFailed { get; private set; }

    /// <summary>
    /// Called when a write fails on a full disk. Returns whether to retry. If null, SQLite gets the error immediately.
    /// </summary>
    internal Func<bool>? OnDiskFull { get; set; }

    /// <summary>
    /// Called when a file could not be created. Returns whether the disk is completely full. Null if that cannot be
    /// determined.
    /// </summary>
    internal Func<bool>? IsDiskFull { get; set; }

    /// <summary>Verifies all files as they are read back; null if they aren't verified.</summary>
    internal ScratchHashes? Hashes { get; set; }

    /// <summary>The disk budget for temporary files; null if unlimited.</summary>
    internal TemporaryBudget? Temporary { get; set; }

    /// <summary>Whether <see cref="Temporary"/> applies to the temporary schema's database and journal.</summary>
    internal bool LimitsTemporaryDatabase { get; set; }

    /// <summary>Fault injection for tests: a positive return value makes the operation fail with that code.</summary>
    internal Func<VfsCall, long, int>? InjectFault { get; set; }

    private bool IsStopped => Stop is { IsSet: true };

    /// <summary>Unregisters the VFS. No connection may still be using it.</summary>
    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _library.VfsUnregister(_table);
            Marshal.FreeCoTaskMem((nint)_table->Name);
            NativeMemory.Free(_table);
            _self.Free();
        }
    }

    void ICallbackOwner.OnCallbackFailed() => SawFailure = true;

    /// <summary>Set whenever SQLite reads the time of <see cref="SetTime"/>.</summary>
    internal bool WasTimeRead { get; set; }

    /// <summary>Sets the current time, truncated to milliseconds.</summary>
    internal void SetTime(DateTimeOffset time) => _time = time.ToUnixTimeMilliseconds() + JulianDayOfUnixEpoch;

    /// <summary>
    /// Fsyncs the WAL of the open database, which makes all commits durable. Call from the writer, between
    /// transactions.
    /// </summary>
    /// <returns>The SQLite result code. If it is nonzero, the state on disk is unknown.</returns>
    internal int FlushWal() =>
        _wal == null
            ? ResultCode.Ok
            : Checked(_wal, VfsCall.Flush, Under(_wal)->Methods->Flush(Under(_wal), FlushNormal));

    private static SqliteVfs Of(VfsTable* table) => (SqliteVfs)GCHandle.FromIntPtr(table->Data).Target!;

    private static SqliteVfs Of(FileHeader* file) => (SqliteVfs)GCHandle.FromIntPtr(file->Owner).Target!;

    /// <summary>Returns the underlying VFS's file object for the same file.</summary>
    internal static FileHeader* Under(FileHeader* file) => (FileHeader*)((byte*)file + FileHeader.Size);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OpenFile(VfsTable* table, byte* name, FileHeader* file, int flags, int* flagsOut)
    {
        try
        {
            SqliteVfs vfs = Of(table);
            file->Methods = null;
            file->OwnName = null;
            file->Taken = 0;
            if (vfs.IsStopped)
            {
                return ResultCode.InputOutput;
            }

            int injectedCode = vfs.InjectFault?.Invoke(VfsCall.Open, flags & KindMask) ?? 0;
            if (injectedCode > 0)
            {
                vfs.SawFailure = true;
                return injectedCode;
            }

            byte* temporaryName = name == null ? vfs.TemporaryName() : null;
            int code;
            do
            {
                code = vfs._under->Open(
                    vfs._under,
                    temporaryName == null ? name : temporaryName,
                    Under(file),
                    flags,
                    flagsOut
                );
            } while (vfs.IsOutOfSpace(code, flags) && vfs.OnDiskFull?.Invoke() == true);
            vfs.SawFailure |= code != ResultCode.Ok;
            if (Under(file)->Methods == null)
            {
                NativeMemory.Free(temporaryName);
                return code;
            }

            file->Methods = Methods;
            file->Owner = table->Data;
            file->Kind = flags & KindMask;
            file->OwnName = temporaryName;
            vfs.Hashes?.OnOpened(Under(file), SqliteLibrary.Text(temporaryName == null ? name : temporaryName));

            // Track only the first WAL file. Any later one belongs to an incoming state that is being
            // checked before it replaces the current state.
            if ((flags & Wal) != 0 && vfs._wal == null)
            {
                vfs._wal = file;
            }

            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, table->Data);
        }
    }

    // SQLite's default VFS reports every failure to create a file as CANTOPEN.
    private bool IsOutOfSpace(int code, int flags)
    {
        bool createFailed = ResultCode.Primary(code) == ResultCode.CannotOpen && (flags & (int)OpenFlags.Create) != 0;
        return code == ResultCode.Full || (createFailed && IsDiskFull?.Invoke() == true);
    }

    // SQLite reads URI parameters after the name's NUL until it finds an empty one, hence the extra zeros.
    private byte* TemporaryName()
    {
        string path = Path.Combine(
            _directory,
            string.Create(CultureInfo.InvariantCulture, $"{Name}-{Interlocked.Increment(ref _temporary)}.tmp")
        );
        ReadOnlySpan<byte> bytes = SqliteLibrary.Terminated(path);
        byte* name = (byte*)NativeMemory.AllocZeroed((nuint)bytes.Length + 4);
        bytes.CopyTo(new Span<byte>(name, bytes.Length));
        return name;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int DeleteFile(VfsTable* table, byte* name, int flush)
    {
        try
        {
            VfsTable* under = Of(table)._under;
            return Of(table).IsStopped ? ResultCode.InputOutput : under->Delete(under, name, flush);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AccessFile(VfsTable* table, byte* name, int flags, int* result)
    {
        try
        {
            VfsTable* under = Of(table)._under;
            return under->Access(under, name, flags, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int FullPathname(VfsTable* table, byte* name, int capacity, byte* result)
    {
        try
        {
            VfsTable* under = Of(table)._under;
            return under->FullPathname(under, name, capacity, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, table->Data);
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
            return CallbackGuard.Fail(exception, 0, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sleep(VfsTable* table, int microseconds)
    {
        try
        {
            VfsTable* under = Of(table)._under;
            return under->Sleep(under, microseconds);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTime(VfsTable* table, double* result)
    {
        try
        {
            SqliteVfs vfs = Of(table);
            if (!vfs._entryClock)
            {
                return vfs._under->CurrentTime(vfs._under, result);
            }

            vfs.WasTimeRead = true;
            *result = vfs._time / 86_400_000.0;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTimeInt64(VfsTable* table, long* result)
    {
        try
        {
            SqliteVfs vfs = Of(table);
            if (!vfs._entryClock)
            {
                return vfs._under->CurrentTimeInt64(vfs._under, result);
            }

            vfs.WasTimeRead = true;
            *result = vfs._time;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int GetLastError(VfsTable* table, int capacity, byte* result)
    {
        try
        {
            VfsTable* under = Of(table)._under;
            return under->GetLastError == null ? 0 : under->GetLastError(under, capacity, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0, table->Data);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(FileHeader* file)
    {
        try
        {
            SqliteVfs vfs = Of(file);
            vfs.Hashes?.OnClosed(Under(file));
            if (vfs._wal == file)
            {
                vfs._wal = null;
            }

            int code = Under(file)->Methods->Close(Under(file));
            NativeMemory.Free(file->OwnName);
            file->OwnName = null;
            vfs.Temporary?.Release(file->Taken);
            file->Taken = 0;
            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(FileHeader* file, byte* bytes, int count, long offset)
    {
        try
        {
            SqliteVfs vfs = Of(file);
            if (vfs.IsStopped)
            {
                return ResultCode.InputOutput;
            }

            int code = vfs.InjectFault?.Invoke(VfsCall.Read, file->Kind) ?? ResultCode.Ok;
            code = code != ResultCode.Ok ? code : Under(file)->Methods->Read(Under(file), bytes, count, offset);
            if (
                code is ResultCode.Ok or ResultCode.InputOutputShortRead
                && vfs.Hashes?.Verify(Under(file), new Span<byte>(bytes, count), offset) == false
            )
            {
                code = ResultCode.InputOutputRead;
            }

            // Record read failures here: SQLite silently skips unreadable statistics, and some virtual tables report a
            // failed read as an ordinary SQL error.
            vfs.SawFailure |= code is not (ResultCode.Ok or ResultCode.InputOutputShortRead);
            ReadErrorWatch.Record(code);
            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(FileHeader* file, byte* bytes, int count, long offset)
    {
        try
        {
            SqliteVfs vfs = Of(file);

            // SQLite rolls back the transaction after an I/O error, but doesn't always report the error. The following
            // statements of the entry would then commit one by one, and be applied again after the restart.
            if (vfs.IsStopped || (vfs.SawFailure && file == vfs._wal))
            {
                return ResultCode.InputOutput;
            }

            // Only queries and temporary tables are limited. Loading a database through the log may need a
            // temporary file too, and that must succeed on all nodes.
            if (
                file->OwnName != null
                && offset + count > file->Taken
                && (
                    TemporaryBudget.Current is not null
                    || (vfs.LimitsTemporaryDatabase && (file->Kind & TemporaryDatabaseOrJournal) != 0)
                )
                && vfs.Temporary is { } budget
            )
            {
                // This is not a disk failure, so other queries continue.
                if (!budget.TryTake(offset + count - file->Taken))
                {
                    return ResultCode.Full;
                }

                file->Taken = offset + count;
            }

            if (vfs.Hashes?.TryRecord(Under(file), new ReadOnlySpan<byte>(bytes, count), offset) == false)
            {
                return RecordResult(file, VfsCall.Write, ResultCode.InputOutputRead);
            }

            int code;
            do
            {
                code = WithFault(file, VfsCall.Write, Under(file)->Methods->Write(Under(file), bytes, count, offset));
            } while (code == ResultCode.Full && vfs.OnDiskFull?.Invoke() == true);
            return RecordResult(file, VfsCall.Write, code);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(FileHeader* file, long size)
    {
        try
        {
            Of(file).Hashes?.OnTruncated(Under(file), size);
            return Checked(file, VfsCall.Truncate, Under(file)->Methods->Truncate(Under(file), size));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Flush(FileHeader* file, int flags)
    {
        try
        {
            return Checked(file, VfsCall.Flush, Under(file)->Methods->Flush(Under(file), flags));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput, file->Owner);
        }
    }

    private static int Checked(FileHeader* file, VfsCall call, int code) =>
        RecordResult(file, call, WithFault(file, call, code));

    private static int WithFault(FileHeader* file, VfsCall call, int code) =>
        code == ResultCode.Ok ? Of(file).InjectFault?.Invoke(call, file->Kind) ?? ResultCode.Ok : code;

    private static int RecordResult(FileHeader* file, VfsCall call, int code)
    {
        SqliteVfs vfs = Of(file);
        if (code != ResultCode.Ok)
        {
            vfs.SawFailure = true;
            vfs.FlushFailed |= call == VfsCall.Flush && (file->Kind & (MainDatabase | Wal)) != 0;
        }

        return code;
    }
}
