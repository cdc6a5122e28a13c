namespace Graft.Sqlite;

/// <content>The errors of temporary objects and <c>ALTER COLUMN</c>, which require effects replication.</content>
internal partial class SqlErrors
{
    internal const string TemporaryVirtualTable =
        "a virtual table can't be temporary, because Graft protects shadow tables only in the main schema; "
        + "create it there, and drop it in the same request";

    internal const string ReservedTemporaryName =
        "names that begin with _graft_ or pragma_ are reserved for Graft in the temporary schema";

    internal const string AlterColumnNeedsEffects = $"libSQL's ALTER TABLE … ALTER COLUMN … TO {NeedsEffects}";

    internal const string AlterColumnRenames =
        "ALTER COLUMN can't rename a column; repeat the name after TO, and use RENAME COLUMN to rename it";

    internal const string AlterColumnChangesKind =
        "the new definition replaces the old one, and must neither add nor remove PRIMARY KEY or GENERATED; "
        + "repeat that part of the old definition, or rebuild the table";

    private const string NeedsEffects =
        "requires effects replication; switch to it with 'graft configuration set replication=effects'";

    private const string TemporaryLifetime =
        "a temporary table lasts only until the end of the request or transaction that created it";

    internal static string PragmaNeedsEffects(string name) =>
        $"PRAGMA {name} isn't allowed here: reading it in a write {NeedsEffects}, or send it as a query";

    internal static string ExpiredTemporaryTable(string error) =>
        $"{error} ({TemporaryLifetime}; send all statements that use it in one request or transaction)";

    internal static string UnusedTemporaryCopy(string table) =>
        $"the rows copied into the temporary table {table} would be lost unused, because {TemporaryLifetime}; "
        + "send the statements that use the table in the same request or transaction, or drop the table";

    internal static string TemporaryHidesStored(string name) =>
        $"later statements would use the stored table or view {name} instead of the temporary one, because "
        + $"{TemporaryLifetime}; drop the temporary one in the same request or transaction, or choose another name";

    internal static string FailedWithTemporary(string error) =>
        $"{error}. The whole request was rolled back, because rows in its temporary tables could have been lost. "
        + "Nothing was applied";

    internal static string TemporaryHidesVirtual(string name) =>
        $"the temporary table or view {name} has the name of a virtual table or of one of its shadow tables; "
        + "choose another name. Nothing was applied";

    internal static string TemporarySpaceExceeded(string error, long bytesMax) =>
        $"{error}: temporary tables are limited to {bytesMax >> 30} GiB in each request or transaction, and share the "
        + "node's space for temporary files; use a regular table";

    internal static string AlterColumnOfTemporary(string table) =>
        $"ALTER COLUMN can't be used while a temporary table or view is named {table}; drop that first";

    internal static string AlterColumnOfOther(string table) =>
        $"ALTER COLUMN requires an ordinary table, but {table} is a view, a virtual table or a table of SQLite";

    internal static string AlterColumnLosesData(string before, string after, string row, string update) =>
        $"the new type would change {before} to {after} in {row}, which can't be undone. Keep the type, or accept "
        + $"the loss by converting the values first: {update}";

    internal static string AlterColumnNullKey(string row) =>
        $"an INTEGER PRIMARY KEY can't be NULL, but is NULL in {row}; give that row a key first";

    internal static string AlterColumnFailed(string table, string column, string error, bool isOfRow) =>
        isOfRow
            ? $"can't alter the column {table}.{column}, because existing rows violate the new definition: {error}"
            : $"can't alter the column {table}.{column}: {error}";
}
