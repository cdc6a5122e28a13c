namespace Graft.Sqlite;

/// <summary>A row of the schema table.</summary>
/// <param name="Type">One of table, view, index or trigger.</param>
/// <param name="Name">The object's name.</param>
/// <param name="Table">The table that the object belongs to; for a table, the table's own name.</param>
/// <param name="Sql">The SQL that created the object; empty for objects that SQLite created implicitly.</param>
/// <param name="RootPage">The root page, which differs between nodes; 0 if the object has none.</param>
internal readonly record struct SchemaObject(byte[] Type, byte[] Name, byte[] Table, byte[] Sql, long RootPage)
{
    internal bool IsVirtual =>
        NameComparer.Instance.Equals(
            Sql.AsSpan(0, Math.Min(Sql.Length, "CREATE VIRTUAL".Length)),
            "CREATE VIRTUAL"u8.ToArray()
        );

    /// <summary>Whether the object is in the temporary schema.</summary>
    internal bool IsTemporary { get; private init; }

    /// <summary>Whether the object is a table or a view.</summary>
    internal bool IsRelation => Type.AsSpan().SequenceEqual("table"u8) || Type.AsSpan().SequenceEqual("view"u8);

    internal string FoldedName => NameText.Fold(NameText.Of(Name));

    /// <summary>Reads all objects of the main schema, in an order that is the same on every node.</summary>
    internal static SchemaObject[] ReadAll(SqliteConnection connection) => Read(connection, "sqlite_master");

    /// <summary>Reads the temporary objects. They have no root page, because they aren't in the file.</summary>
    internal static SchemaObject[] ReadTemporary(SqliteConnection connection) =>
        [
            .. Read(connection, "sqlite_temp_master")
                .Select(static each => each with { RootPage = 0, IsTemporary = true }),
        ];

    private static SchemaObject[] Read(SqliteConnection connection, string schema)
    {
        var objects = new List<SchemaObject>();
        using SqliteStatement read = connection.Prepare(
            $"SELECT type, name, tbl_name, sql, rootpage FROM {schema} ORDER BY type, name"
        );
        while (read.StepOrThrow())
        {
            objects.Add(
                new SchemaObject(
                    read.Bytes(0).ToArray(),
                    read.Bytes(1).ToArray(),
                    read.Bytes(2).ToArray(),
                    read.Bytes(3).ToArray(),
                    read.Integer(4)
                )
            );
        }

        return [.. objects];
    }
}
