#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Connects a read-only virtual table to SQLite.</summary>
/// <remarks>
/// The table is eponymous: it exists on every connection that registers the module, and is not stored in any file
/// (https://sqlite.org/vtab.html#eponymous_virtual_tables). No exception escapes a callback.
/// </remarks>
/// <param name="library">The library of the connection that the table is registered on.</param>
/// <param name="definition">The <c>CREATE TABLE</c> statement that declares the columns.</param>
internal abstract unsafe class ReadOnlyTable(SqliteLibrary library, string definition)
{
    // The number of methods in sqlite3_module version 0, up to xRename (https://sqlite.org/c3ref/module.html).
    private const int MethodCount = 19;

    private static readonly nint Module = MakeModule();

    private readonly byte[] _definition = SqliteLibrary.Terminated(definition);

    protected SqliteLibrary Library { get; } = library;

    /// <summary>Registers the table on a connection.</summary>
    /// <remarks>
    /// A virtual table declares its columns on first use. The caller must trigger that next, because an authorizer
    /// would mistake the declaration for a schema change.
    /// </remarks>
    /// <exception cref="SqliteException">SQLite rejected the registration.</exception>
    protected void AddTo(SqliteConnection connection, string name)
    {
        int code;
        fixed (byte* text = SqliteLibrary.Terminated(name))
        {
            // SQLite calls the destructor even if this call fails (https://sqlite.org/c3ref/create_module.html).
            nint destructor = (nint)(delegate* unmanaged[Cdecl]<nint, void>)&Release;
            code = Library.CreateModule(
                connection.Handle,
                text,
                Module,
                GCHandle.ToIntPtr(GCHandle.Alloc(this)),
                destructor
            );
        }

        if (code != ResultCode.Ok)
        {
            throw connection.Failed(code);
        }
    }

    /// <summary>Fills in a <c>sqlite3_index_info</c>. The default is a full scan that uses no constraints.</summary>
    protected virtual int ChoosePlan(nint indexInfo) => ResultCode.Ok;

    protected abstract ITableCursor OpenCursor();

    private static nint MakeModule()
    {
        // The layout is the version (an int) followed by the methods, where zero means not implemented. Without
        // xCreate, the table is usable only under the module's name.
        nint* methods = (nint*)NativeMemory.AllocZeroed(MethodCount + 1, (nuint)sizeof(nint));
        methods[2] = (nint)(delegate* unmanaged[Cdecl]<nint, nint, int, byte**, Table**, byte**, int>)&Connect;
        methods[3] = (nint)(delegate* unmanaged[Cdecl]<Table*, nint, int>)&Plan;
        methods[4] = (nint)(delegate* unmanaged[Cdecl]<Table*, int>)&Disconnect;
        methods[6] = (nint)(delegate* unmanaged[Cdecl]<Table*, Cursor**, int>)&Open;
        methods[7] = (nint)(delegate* unmanaged[Cdecl]<Cursor*, int>)&Close;
        methods[8] = (nint)(delegate* unmanaged[Cdecl]<Cursor*, int, byte*, int, nint*, int>)&Filter;
        methods[9] = (nint)(delegate* unmanaged[Cdecl]<Cursor*, int>)&Next;
        methods[10] = (nint)(delegate* unmanaged[Cdecl]<Cursor*, int>)&IsAtEnd;
        methods[11] = (nint)(delegate* unmanaged[Cdecl]<Cursor*, nint, int, int>)&Column;
        methods[12] = (nint)(delegate* unmanaged[Cdecl]<Cursor*, long*, int>)&RowId;
        return (nint)methods;
    }

    private static ReadOnlyTable OwnerOf(nint handle) => (ReadOnlyTable)GCHandle.FromIntPtr(handle).Target!;

    private static ITableCursor CursorOf(Cursor* cursor) => (ITableCursor)GCHandle.FromIntPtr(cursor->Target).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Release(nint owner)
    {
        try
        {
            GCHandle.FromIntPtr(owner).Free();
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Connect(nint database, nint owner, int count, byte** arguments, Table** table, byte** message)
    {
        try
        {
            int code;
            fixed (byte* shape = OwnerOf(owner)._definition)
            {
                code = OwnerOf(owner).Library.DeclareVirtualTable(database, shape);
            }

            if (code == ResultCode.Ok)
            {
                *table = (Table*)NativeMemory.AllocZeroed((nuint)sizeof(Table));
                (*table)->Owner = owner;
            }

            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Plan(Table* table, nint indexInfo)
    {
        try
        {
            return OwnerOf(table->Owner).ChoosePlan(indexInfo);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Disconnect(Table* table)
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
    private static int Open(Table* table, Cursor** cursor)
    {
        try
        {
            ITableCursor target = OwnerOf(table->Owner).OpenCursor();
            *cursor = (Cursor*)NativeMemory.AllocZeroed((nuint)sizeof(Cursor));
            (*cursor)->Target = GCHandle.ToIntPtr(GCHandle.Alloc(target));
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(Cursor* cursor)
    {
        try
        {
            CursorOf(cursor).Dispose();
            GCHandle.FromIntPtr(cursor->Target).Free();
            NativeMemory.Free(cursor);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Filter(Cursor* cursor, int plan, byte* name, int count, nint* values)
    {
        try
        {
            try
            {
                return CursorOf(cursor).Start(count, values);
            }
            catch (SqliteException failed)
            {
                return Report(cursor->Table, failed);
            }
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Next(Cursor* cursor)
    {
        try
        {
            try
            {
                return CursorOf(cursor).MoveNext();
            }
            catch (SqliteException failed)
            {
                return Report(cursor->Table, failed);
            }
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    // Makes an error that of the client's statement. The code still distinguishes results from failures of this node.
    private static int Report(Table* table, SqliteException failed)
    {
        if (failed.InnerException is { } callbackFailure)
        {
            return CallbackGuard.Fail(callbackFailure, failed.Code);
        }

        // SQLite takes the message after each call, and frees it.
        byte[] message = SqliteLibrary.Terminated(failed.Message);
        table->Message = OwnerOf(table->Owner).Library.Allocate(message.Length);
        if (table->Message != null)
        {
            message.CopyTo(new Span<byte>(table->Message, message.Length));
        }

        return failed.Code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int IsAtEnd(Cursor* cursor)
    {
        try
        {
            return CursorOf(cursor).IsAtEnd ? 1 : 0;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 1);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Column(Cursor* cursor, nint context, int column)
    {
        try
        {
            CursorOf(cursor).ReturnColumn(context, column);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int RowId(Cursor* cursor, long* rowId)
    {
        try
        {
            *rowId = CursorOf(cursor).RowId;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    // SQLite's base structs (sqlite3_vtab, sqlite3_vtab_cursor) come first, followed by our fields.
    [StructLayout(LayoutKind.Sequential)]
    private struct Table
    {
        internal nint Module;
        internal int References;
        internal byte* Message;
        internal nint Owner;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct Cursor
    {
        internal Table* Table;
        internal nint Target;
    }
}

/// <summary>A scan of a <see cref="ReadOnlyTable"/>.</summary>
/// <remarks>
/// The methods that move the cursor return a result code, or throw a <see cref="SqliteException"/> whose message
/// becomes the error of the client's statement.
/// </remarks>
internal unsafe interface ITableCursor : IDisposable
{
    bool IsAtEnd { get; }

    long RowId { get; }

    /// <summary>Moves to the first row, given the values that the plan has asked for.</summary>
    int Start(int count, nint* values);

    int MoveNext();

    void ReturnColumn(nint context, int column);
}
