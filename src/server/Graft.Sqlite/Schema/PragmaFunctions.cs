namespace Graft.Sqlite;

/// <summary>Names the table-valued pragmas in Graft's own SQL, so that a user's table can't hide them.</summary>
/// <remarks>
/// SQLite resolves <c>pragma_NAME</c> only if it finds no table or view of that name (sqlite3LocateTable in build.c).
/// With the qualifier <c>temp.</c> SQLite searches only the temporary schema, where such names are reserved.
/// The function still searches both schemas for its table, unless its second argument is <c>'main'</c>.
/// </remarks>
internal static class PragmaFunctions
{
    /// <summary>Returns the text that precedes <c>pragma_NAME</c>.</summary>
    /// <param name="rules">The active rule set if the result affects a replicated decision; otherwise null.</param>
    internal static string Qualifier(SqlRules? rules) => rules is { QualifiesPragmaFunctions: false } ? "" : "temp.";
}
