namespace Graft.Sqlite;

/// <summary>The shape of a table whose row changes are captured.</summary>
internal sealed class CapturedTable
{
    // SQLITE_MAX_COLUMN also limits a result, which would have no room for the rowid.
    private const int ColumnsMax = 2000;
    private const int VirtualColumn = 2;

    private static readonly string[] RowIdNames = ["rowid", "_rowid_", "oid"];

    /// <summary>Reads the shape of an ordinary table in the main database.</summary>
    internal CapturedTable(SqliteConnection connection, in SchemaObject table)
    {
        (Name, Sql) = (table.Name, table.Sql);
        string quoted = TableShape.Quoted(NameText.Of(Name));
        var columns = new List<Column>();
        var allNames = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        using (SqliteStatement read = connection.Prepare($"PRAGMA main.table_xinfo({quoted})"))
        {
            while (read.StepOrThrow())
            {
                string name = NameText.Of(read.Bytes(1));
                allNames.Add(name);
                if (read.Integer(6) != VirtualColumn)
                {
                    bool hasDefault = read.Type(4) != SqlValueKind.Null;
                    columns.Add(new Column(name, (int)read.Integer(0), HasRealAffinity(read.Bytes(2)), hasDefault));
                }
            }
        }

        // For a table's name, this pragma lists the primary key only if the table is WITHOUT ROWID.
        bool hasRowId = connection.Scalar($"PRAGMA main.index_info({quoted})") is null && columns.Count < ColumnsMax;
        Columns = [.. columns];
        RowId = hasRowId ? Array.Find(RowIdNames, name => !allNames.Contains(name)) : null;
        Record = Describe(Name, RowId is not null, Columns);
    }

    internal byte[] Name { get; }

    /// <summary>The table's SQL when the shape was read.</summary>
    internal byte[] Sql { get; }

    /// <summary>The stored columns.</summary>
    internal Column[] Columns { get; }

    /// <summary>A name for the rowid in SQL; null if the table's changes have no rowids.</summary>
    internal string? RowId { get; }

    /// <summary>The table's <see cref="ChangeRecordKind.Table"/> record.</summary>
    internal byte[] Record { get; }

    /// <summary>Encodes a <see cref="ChangeRecordKind.Table"/> record.</summary>
    internal static byte[] Describe(ReadOnlySpan<byte> name, bool hasRowId, ReadOnlySpan<Column> columns)
    {
        using var writer = new SqlByteWriter();
        writer.WriteBlob(name);
        writer.WriteNumber(hasRowId ? 1 : 0);
        writer.WriteNumber(columns.Length);
        foreach (Column column in columns)
        {
            writer.WriteText(column.Name);
        }

        ChangeRecord.Frame(writer, 0, ChangeRecordKind.Table);
        return writer.Written.ToArray();
    }

    /// <summary>Prepares the query for <see cref="WriteRow"/>.</summary>
    internal SqliteStatement PrepareScan(SqliteConnection connection)
    {
        IEnumerable<string> names = Columns.Select(static column => TableShape.Quoted(column.Name));
        return connection.Prepare(
            $"SELECT {string.Join(", ", RowId is null ? names : names.Prepend(RowId))} "
                + $"FROM main.{TableShape.Quoted(NameText.Of(Name))} NOT INDEXED"
        );
    }

    /// <summary>Writes the current row of a scan as a record.</summary>
    internal void WriteRow(SqlByteWriter writer, ChangeRecordKind kind, SqliteStatement scan)
    {
        int start = writer.Length;
        int first = RowId is null ? 0 : 1;
        if (RowId is not null)
        {
            writer.WriteInt64(scan.Integer(0));
        }

        for (int i = first; i < first + Columns.Length; i++)
        {
            SqlValueKind type = scan.Type(i);
            if (type is SqlValueKind.Text or SqlValueKind.Blob)
            {
                writer.Write((byte)type);
                writer.WriteBlob(scan.Bytes(i));
            }
            else
            {
                writer.WriteValue(scan.Value(i));
            }
        }

        ChangeRecord.Frame(writer, start, kind);
    }

    /// <summary>Returns the lowest and the highest rowid, as text.</summary>
    internal string? ReadRowIdRange(SqliteConnection connection)
    {
        string table = $"main.{TableShape.Quoted(NameText.Of(Name))}";
        return RowId is null
            ? null
            : connection.Scalar(
                $"SELECT (SELECT min({RowId}) FROM {table}) || ' ' || (SELECT max({RowId}) FROM {table})"
            );
    }

    // https://sqlite.org/datatype3.html#determination_of_column_affinity
    private static bool HasRealAffinity(ReadOnlySpan<byte> type) =>
        !SqlText.Contains(type, "int"u8)
        && !SqlText.Contains(type, "char"u8)
        && !SqlText.Contains(type, "clob"u8)
        && !SqlText.Contains(type, "text"u8)
        && !SqlText.Contains(type, "blob"u8)
        && (SqlText.Contains(type, "real"u8) || SqlText.Contains(type, "floa"u8) || SqlText.Contains(type, "doub"u8));

    /// <param name="Name">The column's name.</param>
    /// <param name="Index">The column's index among all columns, including virtual generated ones.</param>
    /// <param name="IsReal">Whether the column has REAL affinity, so that a stored integer is read as a real.</param>
    /// <param name="HasDefault">Whether the column has a default value.</param>
    internal readonly record struct Column(string Name, int Index, bool IsReal, bool HasDefault);
}
