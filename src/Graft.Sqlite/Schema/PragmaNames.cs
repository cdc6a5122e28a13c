using System.Text;

namespace Graft.Sqlite;

/// <summary>Reserves the names of the table-valued pragmas that Graft's own SQL reads.</summary>
/// <remarks>
/// SQLite resolves <c>pragma_NAME</c> only if the schema has no table or view of that name (sqlite3LocateTable in
/// build.c). Such a table would break the checks of foreign keys, and make backups of the database fail to load.
/// </remarks>
internal static class PragmaNames
{
    private static readonly string[] Reserved =
    [
        "pragma_foreign_key_check",
        "pragma_foreign_key_list",
        "pragma_index_info",
        "pragma_index_list",
        "pragma_index_xinfo",
        "pragma_page_count",
        "pragma_table_info",
        "pragma_table_list",
        "pragma_table_xinfo",
    ];

    /// <summary>Returns the reason to reject a schema; null if no object has a reserved name.</summary>
    internal static string? FindConflict(IEnumerable<SchemaObject> objects) =>
        objects
            .Where(static one => OwnNames.BeginsWith(one.Name, "pragma_"u8))
            .Select(static one => Array.Find(Reserved, name => Ascii.EqualsIgnoreCase(one.Name, name)))
            .FirstOrDefault(static name => name is not null)
            is { } conflict
            ? $"the name {conflict} is reserved, because it would hide SQLite's function of that name; use another name"
            : null;
}
