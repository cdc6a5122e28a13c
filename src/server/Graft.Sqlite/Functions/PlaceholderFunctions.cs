using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Lets a connection vacuum a database whose schema calls functions that the connection lacks.</summary>
/// <remarks>
/// <c>VACUUM</c> compiles each definition, but copies rows and index entries without evaluating expressions
/// (xferOptimization in insert.c). A placeholder fails if it is called nevertheless.
/// </remarks>
internal static unsafe class PlaceholderFunctions
{
    // SQLITE_UTF8, SQLITE_DETERMINISTIC and SQLITE_INNOCUOUS.
    private const int Flags = 1 | 0x800 | 0x200000;

    internal static void Register(SqliteConnection connection)
    {
        SqliteLibrary library = connection.Library;
        var known = TableShape.Column(connection, BuiltInNames.Query).ToHashSet(StringComparer.Ordinal);
        foreach (
            SchemaNeed need in SchemaNeeds.Find(connection, each =>
                each.Kind != SchemaNeed.Function || known.Contains(each.Name)
            )
        )
        {
            fixed (byte* name = SqliteLibrary.Terminated(need.Name))
            {
                // If this fails, VACUUM reports the missing function.
                _ = library.CreateFunctionV2(connection.Handle, name, -1, Flags, 0, &Fail, 0, 0, 0);
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Fail(nint context, int count, nint* values)
    {
        try
        {
            LocalTime.CurrentConnection!.Library.ResultErrorCode(context, ResultCode.Error);
        }
#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }
}
