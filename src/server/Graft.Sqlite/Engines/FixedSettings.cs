namespace Graft.Sqlite;

/// <summary>
/// Settings that are the same for every database and, except for two limits in <see cref="LimitsOf"/>, every rule set
/// (<see cref="SqlRules"/>). Nodes must agree on them before they apply the same statements.
/// </summary>
internal static class FixedSettings
{
    /// <summary>
    /// The maximum length of a string or blob. Longer values fail with SQLite's <c>string or blob too big</c>.
    /// </summary>
    internal const int ValueBytesMax = 64 * 1024 * 1024;

    /// <summary>Statements longer than this are not cached.</summary>
    internal const int KeptSqlBytesMax = 1024 * 1024;

    /// <summary>
    /// The maximum number of views. Compiling a chain of this many views, each selecting from the previous one, takes
    /// seconds.
    /// </summary>
    internal const int ViewsMax = 1_000;

    /// <summary>
    /// The limit on tables and triggers combined. Each may cascade into the next, which SQLite compiles recursively.
    /// </summary>
    internal const int TablesAndTriggersMax = 10_000;

    /// <summary>The maximum number of columns in a table, an index or a result.</summary>
    internal const int ColumnsMax = 2_000;

    internal const int PageSize = 4096;

    /// <summary>SQLite's identifier for the limit on pattern length.</summary>
    internal const int PatternLimit = 8;

    /// <summary>The maximum length of a <c>LIKE</c> or <c>GLOB</c> pattern in a write.</summary>
    internal const int PatternBytesMax = 50_000;

    /// <summary><c>SQLITE_LIMIT_TRIGGER_DEPTH</c>.</summary>
    internal const int TriggerDepthLimit = 10;

    /// <summary>
    /// The maximum length of a <c>LIKE</c> or <c>GLOB</c> pattern in a query. Matching a long pattern against a long
    /// string takes minutes and cannot be interrupted.
    /// </summary>
    internal const int QueryPatternBytesMax = 1_000;

    /// <summary>
    /// The pragmas for both writer and reader connections. Those that apply only to a new database come first.
    /// </summary>
    internal const string Pragmas =
        "PRAGMA page_size=4096; PRAGMA encoding='UTF-8'; PRAGMA auto_vacuum=NONE; PRAGMA journal_mode=WAL; "
        + "PRAGMA synchronous=NORMAL; PRAGMA mmap_size=0;"
        + " PRAGMA temp_store=FILE; PRAGMA cache_size=-16384; PRAGMA recursive_triggers=OFF; "
        + "PRAGMA trusted_schema=OFF; PRAGMA case_sensitive_like=OFF;"
        + " PRAGMA cell_size_check=ON;";

    private const string LikeWithoutCase = " PRAGMA case_sensitive_like=OFF;";

    /// <summary>Returns the subset of <see cref="Pragmas"/> that a connection must execute.</summary>
    /// <remarks>
    /// <c>case_sensitive_like</c> re-registers LIKE without the DETERMINISTIC flag (<c>sqlite3RegisterLikeFunctions</c>
    /// in SQLite's func.c). The connection then cannot read a schema that uses LIKE in an index or a generated column.
    /// The setting is already off, unless the library was built with <c>SQLITE_CASE_SENSITIVE_LIKE</c>.
    /// </remarks>
    internal static string PragmasFor(SqliteLibrary library) =>
        library.CompileOptions.Any(static option => option.StartsWith("CASE_SENSITIVE_LIKE", StringComparison.Ordinal))
            ? Pragmas
            : Pragmas.Replace(LikeWithoutCase, "", StringComparison.Ordinal);

    /// <summary>
    /// SQLite's limits, keyed by SQLite's identifiers. A library with a lower compile-time limit uses that instead.
    /// </summary>
    internal static (int Limit, int Value)[] LimitsOf(SqlRules rules) =>
        [
            (0, ValueBytesMax),
            (1, rules.SqlBytesMax),
            (2, ColumnsMax),
            (3, 1_000),
            (4, 500),
            (6, rules.FunctionArgumentsMax),
            (7, 1),
            (PatternLimit, PatternBytesMax),
            (9, 32_766),
            (TriggerDepthLimit, 1_000),
            (11, 0),
        ];
}
