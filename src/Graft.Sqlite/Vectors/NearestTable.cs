#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The table-valued function <c>vector_top_k(index, vector, k)</c>, with the columns of libSQL's (vectorvtab.c).
/// </summary>
/// <remarks>
/// This class connects <see cref="NearestSearch"/> to SQLite (https://sqlite.org/vtab.html#table_valued_functions). No
/// exception escapes a callback.
/// </remarks>
internal static unsafe class NearestTable
{
    internal const string Name = "vector_top_k";

    /// <summary>The number of hidden columns, which precede the column <c>id</c>.</summary>
    internal const int ArgumentCount = 3;

    // The number of methods in sqlite3_module version 0, up to xRename (https://sqlite.org/c3ref/module.html).
    private const int MethodCount = 19;

    // SQLITE_INDEX_CONSTRAINT_EQ.
    private const byte IsEqual = 2;

    private static readonly nint Module = MakeModule();

    /// <summary>Registers the table on a connection.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="owner">The <see cref="GCHandle"/> of the connection's <see cref="VectorSearch"/>.</param>
    /// <exception cref="SqliteException">SQLite rejected the registration.</exception>
    internal static void Register(SqliteConnection connection, nint owner)
    {
        int code;
        fixed (byte* name = SqliteLibrary.Terminated(Name))
        {
            code = connection.Library.CreateModule(connection.Handle, name, Module, owner, 0);
        }

        if (code != ResultCode.Ok)
        {
            throw connection.Failed(code);
        }

        // A virtual table declares its columns on first use. Trigger that now, because an authorizer would mistake the
        // declaration for a schema change.
        connection.PrepareIfValid($"SELECT 1 FROM {Name}")?.Dispose();
    }

    private static nint MakeModule()
    {
        // The layout is the version (an int) followed by the methods. Without xCreate, the table is usable only under
        // the module's name.
        nint* methods = (nint*)NativeMemory.AllocZeroed(MethodCount + 1, (nuint)sizeof(nint));
        methods[2] = (nint)(delegate* unmanaged[Cdecl]<nint, nint, int, byte**, Table**, byte**, int>)&Connect;
        methods[3] = (nint)(delegate* unmanaged[Cdecl]<Table*, IndexInfo*, int>)&Plan;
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

    private static VectorSearch OwnerOf(nint handle) => (VectorSearch)GCHandle.FromIntPtr(handle).Target!;

    private static NearestSearch SearchOf(Cursor* cursor) => (NearestSearch)GCHandle.FromIntPtr(cursor->Search).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Connect(nint database, nint owner, int count, byte** arguments, Table** table, byte** message)
    {
        try
        {
            int code;
            fixed (byte* shape = "CREATE TABLE x(idx HIDDEN, vector HIDDEN, k HIDDEN, id)\0"u8)
            {
                code = OwnerOf(owner).Connection.Library.DeclareVirtualTable(database, shape);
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
    private static int Plan(Table* table, IndexInfo* info)
    {
        try
        {
            int passed = 0;
            for (int argument = 0; argument < ArgumentCount; argument++)
            {
                (int usable, bool isGiven) = (-1, false);
                for (int i = 0; i < info->ConstraintCount; i++)
                {
                    Constraint constraint = info->Constraints[i];
                    bool isArgument = constraint.Column == argument && constraint.Operator == IsEqual;
                    isGiven |= isArgument;
                    usable = isArgument && constraint.IsUsable != 0 ? i : usable;
                }

                if (usable >= 0)
                {
                    info->Usages[usable] = new ConstraintUsage { Argument = ++passed, IsOmitted = 1 };
                }
                else if (isGiven)
                {
                    // The argument comes from another table, which must precede this one in the join.
                    return ResultCode.Constraint;
                }
            }

            // Every search scans a table, so the planner should make it the outer loop.
            (info->EstimatedCost, info->EstimatedRows) = (1e9, 10);
            return ResultCode.Ok;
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
            var search = new NearestSearch(OwnerOf(table->Owner));
            *cursor = (Cursor*)NativeMemory.AllocZeroed((nuint)sizeof(Cursor));
            (*cursor)->Search = GCHandle.ToIntPtr(GCHandle.Alloc(search));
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
            SearchOf(cursor).Dispose();
            GCHandle.FromIntPtr(cursor->Search).Free();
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
                SearchOf(cursor).Start(count, values);
                return ResultCode.Ok;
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
                SearchOf(cursor).MoveNext();
                return ResultCode.Ok;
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
        table->Message = OwnerOf(table->Owner).Connection.Library.Allocate(message.Length);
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
            return SearchOf(cursor).IsAtEnd ? 1 : 0;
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
            if (column == ArgumentCount)
            {
                SearchOf(cursor).ReturnKey(context);
            }
            else
            {
                SearchOf(cursor).ReturnArgument(context, column);
            }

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
            *rowId = SearchOf(cursor).RowId;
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
        internal nint Search;
    }

    // The first members of sqlite3_index_info (https://sqlite.org/c3ref/index_info.html).
    [StructLayout(LayoutKind.Sequential)]
    private struct IndexInfo
    {
        internal int ConstraintCount;
        internal Constraint* Constraints;
        internal int OrderCount;
        internal nint Orders;
        internal ConstraintUsage* Usages;
        internal int PlanNumber;
        internal byte* PlanText;
        internal int MustFreePlanText;
        internal int IsOrdered;
        internal double EstimatedCost;
        internal long EstimatedRows;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct Constraint
    {
        internal int Column;
        internal byte Operator;
        internal byte IsUsable;
        internal int TermOffset;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct ConstraintUsage
    {
        internal int Argument;
        internal byte IsOmitted;
    }
}
