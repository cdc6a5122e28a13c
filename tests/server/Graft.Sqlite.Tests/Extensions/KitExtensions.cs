using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite.Tests;

/// <summary>
/// A family of extensions that register through SQLite's function table, as compiled ones do. Each function returns a
/// constant, and each member defines <c>kit_version</c>.
/// </summary>
internal static unsafe class KitExtensions
{
    private const int Utf8 = 1;
    private const int Deterministic = 0x800;
    private const int Innocuous = 0x200000;
    private const int DirectOnly = 0x80000;
    private const int Pure = Utf8 | Deterministic | Innocuous;

    // A sqlite3_module without methods.
    private static readonly nint EmptyModule = (nint)NativeMemory.AllocZeroed(256);

    [ThreadStatic]
    private static int _liveStates;

    /// <summary>Has a marked function <c>size</c>, and every kind of thing that must be excluded.</summary>
    internal static SqliteExtension Mixed => Create("mixed", "1", &AddMixed);

    /// <summary>Another version of <see cref="Mixed"/>, with other results and overloads.</summary>
    internal static SqliteExtension NewerMixed => Create("mixed", "2", &AddNewerMixed);

    /// <summary>Has <c>word</c>.</summary>
    internal static SqliteExtension Words => Create("words", "1", &AddWords);

    /// <summary>Has <c>total_of</c>, and a <c>NOCASE</c> that finds all texts equal. 0.5.0 accepts it.</summary>
    internal static SqliteExtension Sums => Create("sums", "1", &AddSums);

    /// <summary>Has a <c>BINARY</c> of its own. 0.5.0 accepts it.</summary>
    internal static SqliteExtension Bytes => Create("bytes", "1", &AddBytes);

    /// <summary>The registrations of <see cref="Mixed"/> on this thread whose destructor hasn't run.</summary>
    internal static int LiveStates => _liveStates;

    private static SqliteLibrary Library => SqliteLibrary.Load(null);

    /// <summary>Creates an extension with 300 functions, which are the same for each name.</summary>
    internal static SqliteExtension CreateLarge(string name) => Create(name, "1", &AddLarge);

    private static SqliteExtension Create(
        string name,
        string version,
        delegate* unmanaged[Cdecl]<nint, nint, nint*, int> entry
    ) => new(name, version, "unused") { EntryPoint = (nint)entry };

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddWords(nint database, nint error, nint* table) =>
        Function(database, table, "kit_version", 0, Pure, 1) | Function(database, table, "word", 1, Pure, 2);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddSums(nint database, nint error, nint* table) =>
        Function(database, table, "kit_version", 0, Pure, 2)
        | Function(database, table, "total_of", 1, Pure, 3)
        | Collation(database, table, "NOCASE", &Compare);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddBytes(nint database, nint error, nint* table) =>
        Function(database, table, "kit_version", 0, Pure, 4) | Collation(database, table, "BINARY", &CompareBytes);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddLarge(nint database, nint error, nint* table)
    {
        int code = 0;
        for (int i = 0; i < 300; i++)
        {
            code |= Function(database, table, $"large_function_{i}", 0, Pure, i);
        }

        return code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddNewerMixed(nint database, nint error, nint* table) =>
        Function(database, table, "dice", 1, Utf8, 6)
        | Function(database, table, "half", 1, Pure, 1)
        | Function(database, table, "size", -1, Pure, 5);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddMixed(nint database, nint error, nint* table)
    {
        nint call = (nint)(delegate* unmanaged[Cdecl]<nint, int, nint*, void>)&Constant;
        nint destroy = (nint)(delegate* unmanaged[Cdecl]<nint, void>)&Destroy;
        var functionV2 = (delegate* unmanaged[Cdecl]<nint, byte*, int, int, nint, nint, nint, nint, nint, int>)
            table[162];
        var function16 = (delegate* unmanaged[Cdecl]<nint, char*, int, int, nint, nint, nint, nint, int>)table[46];
        var window = (delegate* unmanaged[Cdecl]<nint, byte*, int, int, nint, nint, nint, nint, nint, nint, int>)
            table[239];
        var module = (delegate* unmanaged[Cdecl]<nint, byte*, nint, nint, nint, int>)table[119];
        var execute = (delegate* unmanaged[Cdecl]<nint, byte*, nint, nint, nint, int>)table[55];
        var collation16 = (delegate* unmanaged[Cdecl]<nint, char*, int, nint, nint, int>)table[44];
        var collationV2 = (delegate* unmanaged[Cdecl]<nint, byte*, int, nint, nint, nint, int>)table[126];
        var overload = (delegate* unmanaged[Cdecl]<nint, byte*, int, int>)table[115];
        nint compare = (nint)(delegate* unmanaged[Cdecl]<nint, int, byte*, int, byte*, int>)&Compare;

        // A commit hook that vetoes every commit, and sqlite3_drop_modules, which would remove full-text search.
        nint veto = (nint)(delegate* unmanaged[Cdecl]<nint, int>)&Veto;
        _ = ((delegate* unmanaged[Cdecl]<nint, nint, nint, nint>)table[40])(database, veto, 0);
        _ = ((delegate* unmanaged[Cdecl]<nint, nint, int>)table[243])(database, 0);
        _liveStates += 4;
        fixed (char* wide = "Wide")
        fixed (
            byte* clock = "clock\0"u8,
                spread = "spread\0"u8,
                series = "series\0"u8,
                sql = "CREATE TABLE IF NOT EXISTS mixed_state(a)\0"u8
        )
        {
            _ = execute(database, sql, 0, 0, 0);
            return Function(database, table, "kit_version", 0, Pure, 3)
                | Function(database, table, "dice", 1, Utf8 | Innocuous, 4)
                | Function(database, table, "peek", 1, Utf8 | Deterministic | DirectOnly, 0)
                | Function(database, table, "LOWER", 1, Pure, 0)
                | Function(database, table, "regexp", 2, Pure, 7)
                | Function(database, table, "half", -1, Pure, 1)
                | Function(database, table, "half", 2, Utf8, 2)
                | function16(database, wide, 0, Utf8, 8, call, 0, 0)
                | functionV2(database, clock, 0, Utf8, 0, call, 0, 0, destroy)
                | window(database, spread, 1, Utf8, 9, call, call, 0, 0, destroy)
                | module(database, series, EmptyModule, 0, destroy)
                | overload(database, series, 3)
                | collation16(database, wide, Utf8, 0, compare)
                | collationV2(database, clock, Utf8, 0, compare, destroy)
                | Collation(database, table, "german", &Compare)
                | Collation(database, table, "NOCASE", &Compare)
                | Function(database, table, "size", 1, Pure, 5);
        }
    }

    private static int Function(nint database, nint* table, string function, int count, int flags, int result)
    {
        var create = (delegate* unmanaged[Cdecl]<nint, byte*, int, int, nint, nint, nint, nint, int>)table[45];
        nint call = (nint)(delegate* unmanaged[Cdecl]<nint, int, nint*, void>)&Constant;
        fixed (byte* name = SqliteLibrary.Terminated(function))
        {
            return create(database, name, count, flags, result, call, 0, 0);
        }
    }

    private static int Collation(
        nint database,
        nint* table,
        string collation,
        delegate* unmanaged[Cdecl]<nint, int, byte*, int, byte*, int> compare
    )
    {
        var create = (delegate* unmanaged[Cdecl]<nint, byte*, int, nint, nint, int>)table[43];
        fixed (byte* name = SqliteLibrary.Terminated(collation))
        {
            return create(database, name, Utf8, 0, (nint)compare);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Constant(nint context, int count, nint* values) =>
        Library.ResultInt64(context, Library.UserData(context));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Veto(nint state) => 1;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Destroy(nint state) => _liveStates--;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Compare(nint state, int leftLength, byte* left, int rightLength, byte* right) => 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CompareBytes(nint state, int leftLength, byte* left, int rightLength, byte* right) =>
        new ReadOnlySpan<byte>(left, leftLength).SequenceCompareTo(new ReadOnlySpan<byte>(right, rightLength));
}
