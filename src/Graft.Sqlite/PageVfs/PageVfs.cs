#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A VFS that serves a view of a database at <see cref="Path"/>, with private rollback and statement journals
/// and no WAL. All other files, such as those of sorts and of <c>VACUUM INTO</c>, go to the underlying VFS.
/// </summary>
/// <remarks>Use all connections to the view from one thread at a time.</remarks>
internal sealed unsafe class PageVfs : IVfs
{
    /// <summary>The path under which connections open the view. No such file exists.</summary>
    internal const string Path = "/graft-pages/main.db";

    private const int DeleteOnClose = 0x8;
    private const int MainJournal = 0x800;
    private const int StatementJournal = 0x2000;

    private readonly ConnectionFactory _files;
    private readonly VfsTable* _under;
    private readonly IManagedFile _view;
    private readonly Func<RollbackJournal> _newJournal;
    private readonly Action? _onDisposed;
    private readonly List<RollbackJournal> _journals = [];
    private GCHandle _self;

    /// <summary>Builds the VFS table.</summary>
    /// <param name="files">The factory of the underlying VFS, which is retained until disposal.</param>
    /// <param name="view">The database.</param>
    /// <param name="newJournal">Creates a journal.</param>
    /// <param name="onDisposed">Called once, after the last connection is closed.</param>
    /// <exception cref="SqliteException">The underlying VFS has been disposed.</exception>
    internal PageVfs(
        ConnectionFactory files,
        IManagedFile view,
        Func<RollbackJournal> newJournal,
        Action? onDisposed = null
    )
    {
        files.Retain(Path);
        (_files, _view, _newJournal, _onDisposed) = (files, view, newJournal, onDisposed);
        _under = files.Files;
        _self = GCHandle.Alloc(this);
        Table = (VfsTable*)NativeMemory.AllocZeroed((nuint)sizeof(VfsTable));
        *Table = *_under;
        Table->FileSize = Math.Max(FileHeader.Size, _under->FileSize);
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

    /// <summary>
    /// If set, temporary files and the target of <c>VACUUM INTO</c> are verified when they are read back, and this
    /// object receives the hashes of the latest target.
    /// </summary>
    internal BlockHashes? CopyHashes { get; init; }

    private static ReadOnlySpan<byte> PathBytes => "/graft-pages/main.db"u8;

    /// <summary>Frees the VFS, after the last connection is closed.</summary>
    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(Table);
            _journals.ForEach(static journal => journal.Dispose());
            _onDisposed?.Invoke();
            _files.Release();
        }
    }

    private static PageVfs Of(VfsTable* table) => (PageVfs)GCHandle.FromIntPtr(table->Data).Target!;

    // SQLite names the journal and the WAL by appending a suffix to the database's path.
    private static bool IsOwn(byte* path) => path != null && SqliteLibrary.Span(path).StartsWith(PathBytes);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OpenFile(VfsTable* table, byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        try
        {
            PageVfs vfs = Of(table);
            if (!IsOwn(path) && (flags & StatementJournal) == 0)
            {
                return vfs.CopyHashes is not null && (flags & (DeleteOnClose | SqliteVfs.MainDatabase)) != 0
                    ? vfs.OpenVerified(path, file, flags, flagsOut)
                    : vfs._under->Open(vfs._under, path, file, flags, flagsOut);
            }

            file->Methods = null;
            if ((flags & (SqliteVfs.MainDatabase | MainJournal | StatementJournal)) == 0)
            {
                return ResultCode.CannotOpen;
            }

            ManagedFileMethods.Open(file, (flags & SqliteVfs.MainDatabase) != 0 ? vfs._view : vfs.OpenJournal());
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
    private static int DeleteFile(VfsTable* table, byte* path, int flush)
    {
        try
        {
            VfsTable* under = Of(table)._under;
            return IsOwn(path) ? ResultCode.Ok : under->Delete(under, path, flush);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.InputOutput);
        }
    }

    // Report that no journal or WAL exists. SQLite would roll back a journal that nobody has locked (hasHotJournal in
    // pager.c), and would use a WAL (pagerOpenWalIfPresent).
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AccessFile(VfsTable* table, byte* path, int flags, int* result)
    {
        try
        {
            VfsTable* under = Of(table)._under;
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
                VfsTable* under = Of(table)._under;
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
            VfsTable* under = Of(table)._under;
            return under->Randomness(under, count, result);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    // A connection to a view never has to wait for a lock.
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

    // The SqliteVfs above has given each temporary file a name.
    private int OpenVerified(byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        file->Methods = null;
        if (VfsFile.Open(_under, SqliteLibrary.Text(path), flags, out int code) is { } opened)
        {
            BlockHashes hashes = (flags & DeleteOnClose) != 0 ? new BlockHashes() : CopyHashes!;
            hashes.Truncate(0);
            ManagedFileMethods.Open(file, new VerifiedFile(opened, hashes));
            if (flagsOut != null)
            {
                *flagsOut = flags;
            }
        }

        return code;
    }

    // Without exclusive locking, SQLite opens the journal for each write transaction, so the buffers are reused.
    private RollbackJournal OpenJournal()
    {
        RollbackJournal? journal = _journals.Find(static candidate => !candidate.IsOpen);
        if (journal is null)
        {
            journal = _newJournal();
            _journals.Add(journal);
        }

        journal.IsOpen = true;
        return journal;
    }
}
