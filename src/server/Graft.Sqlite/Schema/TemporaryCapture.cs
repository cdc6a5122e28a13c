namespace Graft.Sqlite;

/// <summary>Reads a connection's temporary schema into a <see cref="TemporaryImage"/>.</summary>
internal static class TemporaryCapture
{
    // Space for the markers of discarded tables, and for the length of each table's rows.
    private const int ReservedBytes = 4096;
    private const int LengthBytes = 3;

    /// <summary>Reads all definitions, and the rows of the tables that fit.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="before">The previous image, whose tables get space first.</param>
    /// <param name="discarded">The first table whose rows didn't fit; null if all did.</param>
    /// <returns>The image; null if even the definitions are too large.</returns>
    internal static TemporaryImage? Read(SqliteConnection connection, TemporaryImage before, out string? discarded)
    {
        discarded = null;
        List<TemporaryObject> objects = ReadDefinitions(connection);
        if (objects.TrueForAll(static each => each.IsSequence))
        {
            return TemporaryImage.Empty;
        }

        HashSet<string> filled =
        [
            with(StringComparer.Ordinal),
            .. before.Objects.Where(static each => !each.Rows.IsEmpty).Select(static each => each.Name),
        ];
        int[] tables =
        [
            .. Enumerable
                .Range(0, objects.Count)
                .Where(at => objects[at].Kind == TemporaryKind.Table)
                .OrderBy(at =>
                    objects[at].IsSequence ? 0
                    : filled.Contains(objects[at].Name) ? 1
                    : 2
                ),
        ];
        int space =
            TemporaryImage.BytesMax
            - ReservedBytes
            - (tables.Length * LengthBytes)
            - TemporaryImage.Of(objects).Bytes.Length;
        foreach (int at in tables)
        {
            TemporaryObject table = objects[at];
            if (ReadRows(connection, table, space) is { } rows)
            {
                objects[at] = table with { Rows = rows };
                space -= rows.Length;
            }
            else if (table.IsSequence)
            {
                return null;
            }
            else
            {
                discarded ??= table.Name;
                objects.Add(DiscardedTables.MarkerFor(table, objects));
            }
        }

        var image = TemporaryImage.Of(objects);
        return image.Bytes.Length <= TemporaryImage.BytesMax ? image : null;
    }

    // SQLite recreates the indexes of constraints, which have no SQL. Statistics aren't kept.
    private static List<TemporaryObject> ReadDefinitions(SqliteConnection connection)
    {
        var objects = new List<TemporaryObject>();
        using SqliteStatement read = connection.Prepare(
            "SELECT sql, name FROM sqlite_temp_master WHERE sql IS NOT NULL ORDER BY rowid"
        );
        while (read.StepOrThrow())
        {
            if (!OwnNames.IsStatistics(read.Bytes(1)))
            {
                var each = new TemporaryObject(read.Bytes(0).ToArray());
                objects.Add(
                    each.Kind == TemporaryKind.Table ? each with { Columns = ColumnsOf(connection, each.Name) } : each
                );
            }
        }

        return objects;
    }

    private static List<string> ColumnsOf(SqliteConnection connection, string table)
    {
        string columns = $"SELECT name FROM temp.pragma_table_xinfo({TableShape.Literal(table)}, 'temp')";
        List<string> stored = TableShape.Column(connection, $"{columns} WHERE hidden=0");
        if (
            stored.Count < FixedSettings.ColumnsMax
            && TableShape.RowIdName(TableShape.Column(connection, columns)) is { } rowId
        )
        {
            // This doesn't compile for a WITHOUT ROWID table.
            using SqliteStatement? probe = connection.PrepareIfValid(
                $"SELECT {rowId} FROM temp.{TableShape.Quoted(table)}"
            );
            if (probe is not null)
            {
                stored.Insert(0, rowId);
            }
        }

        return stored;
    }

    // Returns null as soon as the rows exceed the limit.
    private static byte[]? ReadRows(SqliteConnection connection, TemporaryObject table, int bytesMax)
    {
        using var rows = new SqlByteWriter();
        using SqliteStatement read = connection.Prepare(
            $"SELECT {string.Join(',', table.Columns.Select(TableShape.Quoted))} "
                + $"FROM temp.{TableShape.Quoted(table.Name)} NOT INDEXED"
        );
        while (read.StepOrThrow())
        {
            for (int column = 0; column < table.Columns.Count; column++)
            {
                if (read.Type(column) is SqlValueKind.Text or SqlValueKind.Blob && read.Bytes(column).Length > bytesMax)
                {
                    return null;
                }

                TemporaryObject.WriteValue(rows, read.Value(column));
                if (rows.Length > bytesMax)
                {
                    return null;
                }
            }
        }

        return rows.Written.ToArray();
    }
}
