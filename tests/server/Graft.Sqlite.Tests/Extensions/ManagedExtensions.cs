using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite.Tests;

/// <summary>Extensions whose entry points are in this assembly, so that tests need no C compiler.</summary>
internal static unsafe class ManagedExtensions
{
    private const int Pure = 1 | 0x800 | 0x200000;

    // SQLITE_TRACE_PROFILE, SQLITE_DBSTATUS_CACHE_HIT and SQLITE_DBSTATUS_CACHE_MISS.
    private const uint StatementEnds = 2;
    private const int CacheHits = 7;
    private const int CacheMisses = 8;

    [ThreadStatic]
    private static long _pagesRead;

    /// <summary><c>bucket(x)</c> is the remainder of a division by 10.</summary>
    internal static SqliteExtension First => Create("1", &AddFirst);

    /// <summary><c>bucket(x)</c> is the remainder of a division by 7.</summary>
    internal static SqliteExtension Second => Create("2", &AddSecond);

    internal static SqliteExtension Unsafe => Create("3", &AddUnsafe);

    /// <summary>Like <see cref="First"/>, but also counts <see cref="PagesRead"/>.</summary>
    internal static SqliteExtension Counting => Create("4", &AddCounting);

    /// <summary>Like <see cref="First"/>, but the function has a name that rule set 8 also defines.</summary>
    internal static SqliteExtension Namesake => Create("5", &AddNamesake);

    /// <summary>The pages that statements on this thread have read, including Graft's own and cache hits.</summary>
    internal static long PagesRead => _pagesRead;

    private static SqliteLibrary Library => SqliteLibrary.Load(null);

    private static SqliteExtension Create(string version, delegate* unmanaged[Cdecl]<nint, nint, nint, int> entry) =>
        new("bucket", version, "unused") { EntryPoint = (nint)entry };

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddFirst(nint database, nint error, nint routines) => Add(database, "bucket", Pure, 10);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddSecond(nint database, nint error, nint routines) => Add(database, "bucket", Pure, 7);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddNamesake(nint database, nint error, nint routines) =>
        Add(database, "graft_reverse", Pure, 10);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddUnsafe(nint database, nint error, nint routines)
    {
        fixed (byte* name = "german\0"u8)
        {
            return Add(database, "dice", Pure & ~0x800, 6)
                | Add(database, "peek", Pure & ~0x200000, 2)
                | Add(database, "LOWER", Pure, 2)
                | Add(database, "regexp", Pure, 2)
                | Add(database, "vector32", Pure, 2)
                | Library.CreateCollationV2(database, name, 1, 0, &Compare, 0);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddCounting(nint database, nint error, nint routines) =>
        Add(database, "bucket", Pure, 10) | Library.TraceV2(database, StatementEnds, &CountPages, database);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CountPages(uint kind, nint database, nint statement, byte* duration)
    {
        int hits;
        int misses;
        int highest;
        Library.DatabaseStatus(database, CacheHits, &hits, &highest, 1);
        Library.DatabaseStatus(database, CacheMisses, &misses, &highest, 1);
        _pagesRead += hits + misses;
        return 0;
    }

    private static int Add(nint database, string function, int flags, int divisor)
    {
        fixed (byte* name = SqliteLibrary.Terminated(function))
        {
            return Library.CreateFunctionV2(database, name, 1, flags, divisor, &Remainder, 0, 0, 0);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Remainder(nint context, int count, nint* values) =>
        Library.ResultInt64(context, Library.ValueInt64(values[0]) % Library.UserData(context));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Compare(nint state, int leftLength, byte* left, int rightLength, byte* right) => 0;
}
