using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Tracks the temporary tables whose rows were too large for the connection's state. Such a table stays in the schema,
/// where it can only be dropped, so that no statement mistakes it for an empty table or for a stored one.
/// </summary>
/// <remarks>The marker is an empty index, because SQLite renames, drops and rolls back that with its table.</remarks>
internal static class DiscardedTables
{
    internal static TemporaryObject MarkerFor(TemporaryObject table, IReadOnlyList<TemporaryObject> others)
    {
        string name = Enumerable
            .Range(1, others.Count + 1)
            .Select(static number => TemporaryObject.DiscardMarker + number.ToString(CultureInfo.InvariantCulture))
            .Except(others.Select(static each => each.Name), StringComparer.OrdinalIgnoreCase)
            .First();
        return new TemporaryObject(
            NameText.Bytes(
                $"CREATE INDEX {name} ON {TableShape.Quoted(table.Name)}"
                    + $"({TableShape.Quoted(table.Columns[^1])}) WHERE 0"
            )
        );
    }

    /// <summary>Returns the names of the discarded tables.</summary>
    internal static string[] In(IEnumerable<SchemaObject> objects) =>
        [
            .. objects
                .Where(static each =>
                    each.IsTemporary
                    && each.Type.AsSpan().SequenceEqual("index"u8)
                    && NameText.Of(each.Name).StartsWith(TemporaryObject.DiscardMarker, StringComparison.Ordinal)
                )
                .Select(static each => NameText.Of(each.Table)),
        ];

    /// <summary>Returns the table or index with a root page in the temporary database, as its table's name.</summary>
    internal static string? TableAt(SqliteConnection connection, long page) =>
        connection.Scalar(
            string.Create(
                CultureInfo.InvariantCulture,
                $"SELECT tbl_name FROM sqlite_temp_master WHERE rootpage={page}"
            )
        );
}
