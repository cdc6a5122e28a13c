#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A copy of SQLite's function table (<c>sqlite3_api_routines</c> in sqlite3ext.h), through which an extension can
/// register only what an <see cref="ExtensionFilter"/> admits.
/// </summary>
/// <remarks>
/// Removing a function afterwards wouldn't do, because a deleted function still hides the built-in one of that name.
/// An excluded registration reports success, so that the extension continues with the next one.
/// </remarks>
internal static unsafe class ExtensionRoutines
{
    /// <summary>The function flags <c>SQLITE_DETERMINISTIC</c> and <c>SQLITE_INNOCUOUS</c>.</summary>
    internal const int Pure = 0x800 | 0x200000;

    private const int SlotsMax = 512;
    private const int PageBytesMin = 4096;

    // The table only grows at its end. Each item is a version that extended it, with the new length.
    private static readonly (int Version, int Slots)[] Lengths =
    [
        (3_034_000, 253),
        (3_037_000, 256),
        (3_038_000, 262),
        (3_039_000, 265),
        (3_040_000, 266),
        (3_041_000, 267),
        (3_043_000, 268),
        (3_044_000, 270),
        (3_050_000, 271),
        (3_051_000, 273),
        (3_052_000, 277),
        (3_054_000, 279),
    ];

    // These would let an extension change statements that don't call it, or other connections.
    private static readonly int[] IgnoredSlots =
    [
        13, // busy_handler
        14, // busy_timeout
        17, // collation_needed
        18, // collation_needed16
        40, // commit_hook
        74, // profile
        75, // progress_handler
        90, // rollback_hook
        91, // set_authorizer
        98, // trace
        100, // update_hook
        142, // vfs_register
        175, // wal_hook
        192, // auto_extension
        214, // trace_v2
        243, // drop_modules
        255, // autovacuum_pages
        270, // setlk_timeout
    ];

    // The initialization that is running on this thread.
    [ThreadStatic]
    private static (SqliteConnection Connection, nint Original, ExtensionFilter? Filter)? _current;

    private enum Slot
    {
        CreateCollation = 43,
        CreateCollation16 = 44,
        CreateFunction = 45,
        CreateFunction16 = 46,
        CreateModule = 47,
        OverloadFunction = 115,
        CreateModuleV2 = 119,
        CreateCollationV2 = 126,
        CreateFunctionV2 = 162,
        CreateWindowFunction = 239,
    }

    /// <summary>Copies a library's table. The copy is never freed, because an extension is never unloaded.</summary>
    internal static nint Create(SqliteLibrary library, nint original)
    {
        // The rest of the last page is readable, and holds the functions of a version that isn't listed yet.
        int known = Array.FindLast(Lengths, each => each.Version <= library.VersionNumber).Slots;
        nint end = (original + (known * sizeof(nint)) + PageBytesMin - 1) & -PageBytesMin;
        nint* table = (nint*)NativeMemory.AllocZeroed(SlotsMax, (nuint)sizeof(nint));
        NativeMemory.Copy((void*)original, table, (nuint)Math.Min(end - original, SlotsMax * sizeof(nint)));
        foreach (int slot in IgnoredSlots)
        {
            table[slot] = (nint)(delegate* unmanaged[Cdecl]<nint>)&Ignore;
        }

        table[(int)Slot.CreateFunction] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, int>)&CreateFunction;
        table[(int)Slot.CreateFunction16] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, int>)&CreateFunction16;
        table[(int)Slot.CreateFunctionV2] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, nint, int>)&CreateFunctionV2;
        table[(int)Slot.CreateWindowFunction] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, nint, nint, int>)
                &CreateWindowFunction;
        table[(int)Slot.OverloadFunction] = (nint)(delegate* unmanaged[Cdecl]<nint, nint, int, int>)&OverloadFunction;
        table[(int)Slot.CreateModule] = (nint)(delegate* unmanaged[Cdecl]<nint, nint, nint, nint, int>)&CreateModule;
        table[(int)Slot.CreateModuleV2] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, nint, nint, nint, int>)&CreateModuleV2;
        table[(int)Slot.CreateCollation] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, nint, nint, int>)&CreateCollation;
        table[(int)Slot.CreateCollation16] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, nint, nint, int>)&CreateCollation16;
        table[(int)Slot.CreateCollationV2] = (nint)
            (delegate* unmanaged[Cdecl]<nint, nint, int, nint, nint, nint, int>)&CreateCollationV2;
        return (nint)table;
    }

    /// <summary>Filters this thread's registrations on a connection. Those after <see cref="Leave"/> fail.</summary>
    internal static void Enter(SqliteConnection connection, nint original, ExtensionFilter? filter) =>
        _current = (connection, original, filter);

    internal static void Leave() => _current = null;

    private static nint Original(Slot slot) => ((nint*)_current!.Value.Original)[(int)slot];

    private static ExtensionFilter? FilterOf(nint database) =>
        _current is { } current && current.Connection.Handle == database ? current.Filter : null;

    // Returns the result of a registration that SQLite must not see; null to pass the registration on.
    private static int? DecideFunction(nint database, string? name, ref int flags, nint data, nint destroy)
    {
        string folded = NameText.Fold(name ?? "");
        if (FilterOf(database) is not { } filter || !filter.AdmitsFunction(folded))
        {
            return Exclude(database, data, destroy);
        }

        flags |= filter.Declared.Contains(folded, StringComparer.Ordinal) ? Pure : 0;
        return null;
    }

    private static int? DecideModule(nint database, nint name, nint data, nint destroy) =>
        FilterOf(database)?.AdmitsModule(NameText.Fold(Marshal.PtrToStringUTF8(name) ?? "")) == true
            ? null
            : Exclude(database, data, destroy);

    private static int? DecideCollation(nint database, string? name, nint data, nint destroy)
    {
        FilterOf(database)?.Collations?.Add(NameText.Fold(name ?? ""));
        return Exclude(database, data, destroy);
    }

    private static int? Exclude(nint database, nint data, nint destroy)
    {
        if (FilterOf(database) is null)
        {
            // During its initialization, an extension may set up a connection of its own.
            return _current is null ? ResultCode.Misuse : null;
        }

        // Admitted functions may share the data, so it must live as long as if it had been registered.
        if (destroy != 0)
        {
            _current!.Value.Connection.AfterClose(() => ((delegate* unmanaged[Cdecl]<nint, void>)destroy)(data));
        }

        return ResultCode.Ok;
    }

    // The caller removes the arguments, so this can stand for any function that returns SQLITE_OK, NULL or nothing.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static nint Ignore() => 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateFunction(
        nint database,
        nint name,
        int count,
        int flags,
        nint data,
        nint call,
        nint step,
        nint final
    )
    {
        try
        {
            return DecideFunction(database, Marshal.PtrToStringUTF8(name), ref flags, data, 0)
                ?? (
                    (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, int>)Original(
                        Slot.CreateFunction
                    )
                )(database, name, count, flags, data, call, step, final);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateFunction16(
        nint database,
        nint name,
        int count,
        int flags,
        nint data,
        nint call,
        nint step,
        nint final
    )
    {
        try
        {
            return DecideFunction(database, Marshal.PtrToStringUni(name), ref flags, data, 0)
                ?? (
                    (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, int>)Original(
                        Slot.CreateFunction16
                    )
                )(database, name, count, flags, data, call, step, final);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateFunctionV2(
        nint database,
        nint name,
        int count,
        int flags,
        nint data,
        nint call,
        nint step,
        nint final,
        nint destroy
    )
    {
        try
        {
            return DecideFunction(database, Marshal.PtrToStringUTF8(name), ref flags, data, destroy)
                ?? (
                    (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, nint, int>)Original(
                        Slot.CreateFunctionV2
                    )
                )(database, name, count, flags, data, call, step, final, destroy);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateWindowFunction(
        nint database,
        nint name,
        int count,
        int flags,
        nint data,
        nint step,
        nint final,
        nint value,
        nint inverse,
        nint destroy
    )
    {
        try
        {
            return DecideFunction(database, Marshal.PtrToStringUTF8(name), ref flags, data, destroy)
                ?? (
                    (delegate* unmanaged[Cdecl]<nint, nint, int, int, nint, nint, nint, nint, nint, nint, int>)Original(
                        Slot.CreateWindowFunction
                    )
                )(database, name, count, flags, data, step, final, value, inverse, destroy);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OverloadFunction(nint database, nint name, int count)
    {
        try
        {
            int ignored = 0;
            return DecideFunction(database, Marshal.PtrToStringUTF8(name), ref ignored, 0, 0)
                ?? ((delegate* unmanaged[Cdecl]<nint, nint, int, int>)Original(Slot.OverloadFunction))(
                    database,
                    name,
                    count
                );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateModule(nint database, nint name, nint module, nint data)
    {
        try
        {
            return DecideModule(database, name, data, 0)
                ?? ((delegate* unmanaged[Cdecl]<nint, nint, nint, nint, int>)Original(Slot.CreateModule))(
                    database,
                    name,
                    module,
                    data
                );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateModuleV2(nint database, nint name, nint module, nint data, nint destroy)
    {
        try
        {
            return DecideModule(database, name, data, destroy)
                ?? ((delegate* unmanaged[Cdecl]<nint, nint, nint, nint, nint, int>)Original(Slot.CreateModuleV2))(
                    database,
                    name,
                    module,
                    data,
                    destroy
                );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateCollation(nint database, nint name, int encoding, nint data, nint compare)
    {
        try
        {
            return DecideCollation(database, Marshal.PtrToStringUTF8(name), data, 0)
                ?? ((delegate* unmanaged[Cdecl]<nint, nint, int, nint, nint, int>)Original(Slot.CreateCollation))(
                    database,
                    name,
                    encoding,
                    data,
                    compare
                );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateCollation16(nint database, nint name, int encoding, nint data, nint compare)
    {
        try
        {
            return DecideCollation(database, Marshal.PtrToStringUni(name), data, 0)
                ?? ((delegate* unmanaged[Cdecl]<nint, nint, int, nint, nint, int>)Original(Slot.CreateCollation16))(
                    database,
                    name,
                    encoding,
                    data,
                    compare
                );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CreateCollationV2(nint database, nint name, int encoding, nint data, nint compare, nint destroy)
    {
        try
        {
            return DecideCollation(database, Marshal.PtrToStringUTF8(name), data, destroy)
                ?? (
                    (delegate* unmanaged[Cdecl]<nint, nint, int, nint, nint, nint, int>)Original(Slot.CreateCollationV2)
                )(database, name, encoding, data, compare, destroy);
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Error);
        }
    }
}
