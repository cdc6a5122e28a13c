namespace Graft.Sqlite;

/// <summary>Finds foreign keys that refer to Graft's internal tables.</summary>
/// <remarks>
/// SQLite doesn't report the parent of a foreign key to the authorizer. Such a key would make Graft's own writes fail,
/// or fire a client's triggers.
/// </remarks>
internal static class OwnTableReferences
{
    private static string Children(SqlRules rules) =>
        $"""
            SELECT m.name FROM sqlite_master AS m, {PragmaFunctions.Qualifier(
                rules
            )}pragma_foreign_key_list(m.name) AS k
            WHERE m.type='table' AND m.sql LIKE '%\_graft\_%' ESCAPE '\' AND k."table" LIKE '\_graft\_%' ESCAPE '\'
            ORDER BY m.name
            """;

    /// <summary>Returns the reason to reject a schema; null if no foreign key refers to an internal table.</summary>
    internal static string? Find(SqliteConnection connection, IEnumerable<SchemaObject> objects, SqlRules rules) =>
        objects.Any(static one => !OwnNames.IsOurs(one.Name) && OwnNames.AreIn(one.Sql))
        && connection.Scalar(Children(rules)) is { } table
            ? $"a foreign key of the table {table} refers to an internal table of Graft; remove the foreign key"
            : null;
}
