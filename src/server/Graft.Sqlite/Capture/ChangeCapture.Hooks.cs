#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <content>
/// SQLite's callbacks. No hook reports the rollback of a statement or savepoint, but SQLite tells each virtual table
/// that the transaction has written to (https://sqlite.org/vtab.html#xsavepoint). So every transaction first inserts
/// into an eponymous virtual table that stores nothing. Its name is reserved, so clients can't use it.
/// </content>
internal sealed unsafe partial class ChangeCapture
{
    private const string ListenerName = "_graft_savepoints";

    // The number of methods in sqlite3_module version 2, up to xRollbackTo (https://sqlite.org/c3ref/module.html).
    private const int MethodCount = 22;

    private static readonly nint Module = MakeModule();

    private static ChangeCapture Of(nint handle) => (ChangeCapture)GCHandle.FromIntPtr(handle).Target!;

    private static nint MakeModule()
    {
        nint* methods = (nint*)NativeMemory.AllocZeroed(MethodCount + 1, (nuint)sizeof(nint));
        *(int*)methods = 2;
        methods[2] = (nint)(delegate* unmanaged[Cdecl]<nint, nint, int, byte**, Listener**, byte**, int>)&Connect;
        methods[3] = (nint)(delegate* unmanaged[Cdecl]<Listener*, nint, int>)&RefuseScan;
        methods[4] = (nint)(delegate* unmanaged[Cdecl]<Listener*, int>)&Disconnect;
        methods[13] = (nint)(delegate* unmanaged[Cdecl]<Listener*, int, nint*, long*, int>)&IgnoreRow;
        methods[14] = (nint)(delegate* unmanaged[Cdecl]<Listener*, int>)&JoinTransaction;
        methods[17] = (nint)(delegate* unmanaged[Cdecl]<Listener*, int>)&OnRollback;
        methods[20] = (nint)(delegate* unmanaged[Cdecl]<Listener*, int, int>)&OnSavepoint;
        methods[22] = (nint)(delegate* unmanaged[Cdecl]<Listener*, int, int>)&OnRollbackTo;
        return (nint)methods;
    }

    // With a pre-update hook, DELETE without WHERE deletes row by row (sqlite3DeleteFrom in delete.c).
    private SqliteStatement InstallHooks()
    {
        nint self = GCHandle.ToIntPtr(GCHandle.Alloc(this));
        int code;
        fixed (byte* name = SqliteLibrary.Terminated(ListenerName))
        {
            // SQLite frees the handle when the connection closes, or if this call fails.
            nint free = (nint)(delegate* unmanaged[Cdecl]<nint, void>)&FreeHandle;
            code = _connection.Library.CreateModule(_connection.Handle, name, Module, self, free);
        }

        if (code != ResultCode.Ok)
        {
            throw _connection.Failed(code);
        }

        _api.Hook(_connection.Handle, &OnRow, self);
        return _connection.Prepare($"INSERT INTO main.{ListenerName} VALUES(NULL)");
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void OnRow(nint self, nint _, int action, byte* database, byte* table, long oldRowId, long newRowId)
    {
        try
        {
            ChangeCapture capture = Of(self);
            if (
                capture.IsOpen
                && !capture._buffer.HasOverflowed
                && SqliteLibrary.Span(database).SequenceEqual("main"u8)
            )
            {
                capture.RecordRow((AuthorizerAction)action, SqliteLibrary.Span(table), oldRowId, newRowId);
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void FreeHandle(nint self)
    {
        try
        {
            GCHandle.FromIntPtr(self).Free();
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Connect(nint database, nint self, int count, byte** arguments, Listener** table, byte** message)
    {
        try
        {
            int code;
            fixed (byte* shape = "CREATE TABLE x(unused)\0"u8)
            {
                code = Of(self)._connection.Library.DeclareVirtualTable(database, shape);
            }

            if (code == ResultCode.Ok)
            {
                *table = (Listener*)NativeMemory.AllocZeroed((nuint)sizeof(Listener));
                (*table)->Capture = self;
            }

            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Disconnect(Listener* table)
    {
        try
        {
            NativeMemory.Free(table);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int RefuseScan(Listener* table, nint information) => ResultCode.Error;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int IgnoreRow(Listener* table, int count, nint* values, long* rowId) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int JoinTransaction(Listener* table) => ResultCode.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnRollback(Listener* table)
    {
        try
        {
            ChangeCapture capture = Of(table->Capture);
            capture.RollBack(-1);
            capture._marks.Clear();
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnSavepoint(Listener* table, int savepoint)
    {
        try
        {
            Of(table->Capture).Mark(savepoint);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnRollbackTo(Listener* table, int savepoint)
    {
        try
        {
            Of(table->Capture).RollBack(savepoint);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    // SQLite's sqlite3_vtab comes first.
    [StructLayout(LayoutKind.Sequential)]
    private struct Listener
    {
        internal nint Module;
        internal int References;
        internal byte* Message;
        internal nint Capture;
    }
}
