using System.Collections.Concurrent;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Decides which functions the SQL in a schema may call.</summary>
/// <remarks>
/// <para>
/// The schema of a loaded file is untrusted. With <c>trusted_schema=OFF</c>, SQLite therefore lets views, triggers and
/// defaults call only functions marked as innocuous (https://sqlite.org/c3ref/c_deterministic.html). Full-text
/// functions and table-valued pragmas are not marked, although they only read: SQLite exposes only pragmas without side
/// effects as tables (https://sqlite.org/pragma.html#pragfunc).
/// </para>
/// <para>
/// So Graft marks the schema as trusted and checks the unmarked functions here. SQLite still rejects functions that are
/// restricted to top-level SQL (SQLITE_DIRECTONLY). If a library has an unmarked function that is not listed here, the
/// schema stays untrusted.
/// </para>
/// </remarks>
internal static class SchemaFunctions
{
    // These only read their argument: a full-text cursor or an R-tree node.
    private const string Harmless =
        "'bm25', 'highlight', 'snippet', 'offsets', 'matchinfo', 'match', 'fts5_get_locale', 'rtreedepth', 'rtreenode'";

    // optimize writes, but needs a full-text cursor, which a default or CHECK does not have. fts5 needs a pointer,
    // which SQL cannot supply. rtreecheck reads a whole index.
    private const string Dangerous = "'optimize', 'fts5', 'rtreecheck'";

    private const string Unknown =
        "SELECT count(*) FROM pragma_function_list WHERE (flags & 0x280000)=0 AND name NOT IN "
        + $"({Harmless}, {Dangerous})";

    private static readonly ConcurrentDictionary<SqliteLibrary, bool> Known = new();

    /// <summary>Whether all of a library's unmarked functions are listed here.</summary>
    internal static bool AreKnown(SqliteLibrary library) => Known.GetOrAdd(library, static library =>
        {
            using SqliteConnection memory = SqliteConnection.Open(
                library,
                ":memory:",
                OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
                vfs: null
            );
            return memory.TryPrepare(Encoding.UTF8.GetBytes(Unknown), keep: false, out SqliteStatement? count, out _)
                    == ResultCode.Ok
                && IsZero(count!);
        });

    /// <summary>Returns the reason a view or trigger may not call a function; null if the call is allowed.</summary>
    internal static string? WhyNotCall(ReadOnlySpan<byte> function) =>
        OwnNames.Is(function, "optimize"u8) || OwnNames.Is(function, "fts5"u8) || OwnNames.Is(function, "rtreecheck"u8)
            ? $"unsafe use of {Encoding.UTF8.GetString(function)}() in a view or trigger"
            : null;

    private static bool IsZero(SqliteStatement count)
    {
        using (count)
        {
            return count.StepOrThrow() && count.Integer(0) == 0;
        }
    }
}
