using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite.Tests;

/// <summary>Extensions whose entry points are in this assembly, so that tests need no C compiler.</summary>
internal static unsafe class ManagedExtensions
{
    private const int Pure = 1 | 0x800 | 0x200000;

    /// <summary><c>bucket(x)</c> is the remainder of a division by 10.</summary>
    internal static SqliteExtension First => Create("1", &AddFirst);

    /// <summary><c>bucket(x)</c> is the remainder of a division by 7.</summary>
    internal static SqliteExtension Second => Create("2", &AddSecond);

    internal static SqliteExtension Unsafe => Create("3", &AddUnsafe);

    private static SqliteLibrary Library => SqliteLibrary.Load(null);

    private static SqliteExtension Create(string version, delegate* unmanaged[Cdecl]<nint, nint, nint, int> entry) =>
        new("bucket", version, "unused") { EntryPoint = (nint)entry };

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddFirst(nint database, nint error, nint routines) => Add(database, "bucket", Pure, 10);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int AddSecond(nint database, nint error, nint routines) => Add(database, "bucket", Pure, 7);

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
