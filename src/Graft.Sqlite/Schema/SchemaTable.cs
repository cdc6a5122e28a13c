#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// A virtual table that mirrors the schema table, including its rowids, but omits Graft's internal tables.
/// </summary>
/// <remarks>
/// The table is eponymous: it exists on every connection that registers the module, and is not stored in any file
/// (https://sqlite.org/vtab.html#eponymous_virtual_tables). No exception escapes a callback.
/// </remarks>
internal static unsafe class SchemaTable
{
    /// <summary>
    /// The table's name. No client table can have this name, because SQLite reserves the <c>sqlite_</c> prefix.
    /// </summary>
    internal const string Name = "sqlite_graft_schema";

    /// <summary>The name in UTF-8, as SQLite reports it.</summary>
    internal static ReadOnlySpan<byte> NameBytes => "sqlite_graft_schema"u8;

    private const int RowIdColumn = 5;

    // The number of methods in sqlite3_module version 0, up to xRename (https://sqlite.org/c3ref/module.html).
    private const int MethodCount = 19;

    private static readonly byte[] Shape = SqliteLibrary.Terminated(
        "CREATE TABLE x(type text, name text, tbl_name text, rootpage int, sql text)"
    );
    private static readonly byte[] Rows = Encoding.UTF8.GetBytes(
        "SELECT type, name, tbl_name, rootpage, sql, rowid FROM main.sqlite_master"
            + " WHERE substr(tbl_name, 1, 7)<>'_graft_' ORDER BY rowid"
    );

    private static readonly nint Module = MakeModule();

    /// <summary>Registers the table on a connection.</summary>
    /// <exception cref="SqliteException">SQLite rejected the registration.</exception>
    internal static void Register(SqliteConnection connection)
    {
        int code;
        fixed (byte* name = SqliteLibrary.Terminated(Name))
        {
            code = connection.Library.CreateModule(connection.Handle, name, Module, connection.Library.Reference, 0);
        }

        if (code != ResultCode.Ok)
        {
            throw connection.Failed(code);
        }

        // A virtual table declares its columns on first use. Trigger that now, because an authorizer would mistake the
        // declaration for a schema change.
        connection.Execute($"SELECT 1 FROM {Name} LIMIT 0");
    }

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

    private static SqliteLibrary LibraryOf(Cursor* cursor) =>
        (SqliteLibrary)GCHandle.FromIntPtr(cursor->Table->Library).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Connect(nint database, nint library, int count, byte** arguments, Table** table, byte** message)
    {
        try
        {
            int code;
            fixed (byte* shape = Shape)
            {
                code = ((SqliteLibrary)GCHandle.FromIntPtr(library).Target!).DeclareVirtualTable(database, shape);
            }

            if (code == ResultCode.Ok)
            {
                *table = (Table*)NativeMemory.AllocZeroed((nuint)sizeof(Table));
                ((*table)->Database, (*table)->Library) = (database, library);
            }

            return code;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    // The only plan is a full scan that uses no constraints.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Plan(Table* table, nint information) => ResultCode.Ok;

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
            *cursor = (Cursor*)NativeMemory.AllocZeroed((nuint)sizeof(Cursor));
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
            LibraryOf(cursor).FinalizeStatement(cursor->Statement);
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
            SqliteLibrary library = LibraryOf(cursor);
            library.FinalizeStatement(cursor->Statement);
            cursor->Statement = 0;
            int code;
            fixed (byte* sql = Rows)
            {
                byte* tail;
                code = library.PrepareV3(cursor->Table->Database, sql, Rows.Length, 0, &cursor->Statement, &tail);
            }

            return code == ResultCode.Ok ? Step(cursor, library) : code;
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
            return Step(cursor, LibraryOf(cursor));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    private static int Step(Cursor* cursor, SqliteLibrary library)
    {
        int code = library.Step(cursor->Statement);
        cursor->HasRow = code == ResultCode.Row ? 1 : 0;
        return code is ResultCode.Row or ResultCode.Done ? ResultCode.Ok : code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int IsAtEnd(Cursor* cursor)
    {
        try
        {
            return cursor->HasRow == 0 ? 1 : 0;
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
            SqliteLibrary library = LibraryOf(cursor);
            library.ResultValue(context, library.ColumnValue(cursor->Statement, column));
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
            *rowId = LibraryOf(cursor).ColumnInt64(cursor->Statement, RowIdColumn);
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
        internal nint Database;
        internal nint Library;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct Cursor
    {
        internal Table* Table;
        internal nint Statement;
        internal int HasRow;
    }
}
