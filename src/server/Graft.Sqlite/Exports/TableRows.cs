using System.Buffers;

namespace Graft.Sqlite;

/// <summary>Writes the rows of a table as INSERT statements.</summary>
internal sealed class TableRows : IDisposable
{
    private const int PieceBytes = 16 << 10;

    private static readonly string[] RowIdNames = ["rowid", "_rowid_", "oid"];

    private readonly string _insert;
    private readonly SqliteStatement _rows;

    private TableRows(string insert, SqliteStatement rows) => (_insert, _rows) = (insert, rows);

    public void Dispose() => _rows.Dispose();

    /// <exception cref="SqliteException">The table cannot be read.</exception>
    internal static TableRows Of(SqliteConnection connection, DumpedTable table)
    {
        List<(string Name, string Type, bool IsKey, bool IsHidden)> columns = ColumnsOf(connection, table);
        List<string> names =
        [
            .. columns
                .Where(column => !column.IsHidden || IsLanguage(table, column.Name))
                .Select(static column => TableShape.Quoted(column.Name)),
        ];
        bool hasAllColumns = columns.TrueForAll(static column => !column.IsHidden);
        if (
            table.Virtual?.IsTree != true
            && !ShowsRowId(connection, table, columns)
            && Array.Find(RowIdNames, name => !columns.Exists(column => RawText.Key(column.Name) == name)) is { } rowId
        )
        {
            // This fails for a WITHOUT ROWID table, which has no such column.
            try
            {
                return Read([rowId, .. names], hasAllColumns: false);
            }
            catch (SqliteException failed) when (ResultCode.Primary(failed.Code) == ResultCode.Error) { }
        }

        return Read(names, hasAllColumns);

        // NOT INDEXED reads in table order. An index would give a different order.
        TableRows Read(List<string> selected, bool hasAllColumns)
        {
            string list = string.Join(',', selected);
            string from = table.Virtual is null ? $"main.{table.Quoted} NOT INDEXED" : $"main.{table.Quoted}";
            return new TableRows(
                $"INSERT INTO {table.Quoted}{(hasAllColumns ? "" : $"({list})")} VALUES(",
                RawText.Prepare(connection, $"SELECT {list} FROM {from}")
            );
        }
    }

    /// <summary>Writes the rows. Yields after each row and each piece of a value, so the output can be sent.</summary>
    /// <exception cref="SqliteException">The table cannot be read.</exception>
    internal IEnumerable<bool> Write(IBufferWriter<byte> output)
    {
        while (_rows.StepOrThrow())
        {
            RawText.Write(output, _insert);
            for (int column = 0; column < _rows.ColumnCount; column++)
            {
                RawText.Write(output, column == 0 ? "" : ",");
                SqlValueKind kind = _rows.Type(column);
                if (kind is not (SqlValueKind.Text or SqlValueKind.Blob))
                {
                    RawText.Write(output, SqlLiteral.Of(_rows, column));
                    continue;
                }

                LiteralForm form =
                    kind == SqlValueKind.Blob ? LiteralForm.Blob : SqlLiteral.FormOf(_rows.Bytes(column));
                RawText.Write(output, form.Prefix);
                for (int at = 0, length = _rows.Bytes(column).Length; at < length; )
                {
                    at += WritePiece(output, form, _rows.Bytes(column)[at..]);
                    yield return true;
                }

                RawText.Write(output, form.Suffix);
            }

            RawText.Write(output, ");\n");
            yield return true;
        }
    }

    // A piece of text ends between two characters, because the caller may decode it.
    private static int WritePiece(IBufferWriter<byte> output, LiteralForm form, ReadOnlySpan<byte> rest)
    {
        int length = Math.Min(rest.Length, PieceBytes);
        while (!form.IsHex && length < rest.Length && (rest[length] & 0xC0) == 0x80)
        {
            length++;
        }

        RawText.Write(output, form.Escape(rest[..length]));
        return length;
    }

    private static bool IsLanguage(DumpedTable table, string column) =>
        table.Virtual?.LanguageColumn is { } language && RawText.Key(language) == RawText.Key(column);

    private static List<(string Name, string Type, bool IsKey, bool IsHidden)> ColumnsOf(
        SqliteConnection connection,
        DumpedTable table
    )
    {
        var columns = new List<(string, string, bool, bool)>();
        using SqliteStatement read = RawText.Prepare(connection, $"PRAGMA main.table_xinfo({table.Quoted})");
        while (read.StepOrThrow())
        {
            columns.Add(
                (RawText.Of(read, 1), RawText.Key(RawText.Of(read, 2)), read.Integer(5) > 0, read.Integer(6) != 0)
            );
        }

        return columns;
    }

    // An INTEGER PRIMARY KEY is an alias for the rowid unless the key has a separate index. For historical reasons,
    // INTEGER PRIMARY KEY DESC has one.
    private static bool ShowsRowId(
        SqliteConnection connection,
        DumpedTable table,
        List<(string Name, string Type, bool IsKey, bool IsHidden)> columns
    )
    {
        if (
            columns.Count(static column => column.IsKey) != 1
            || columns.Find(static column => column.IsKey).Type != "integer"
        )
        {
            return false;
        }

        using SqliteStatement indexes = RawText.Prepare(connection, $"PRAGMA main.index_list({table.Quoted})");
        while (indexes.StepOrThrow())
        {
            if (RawText.Of(indexes, 3) == "pk")
            {
                return false;
            }
        }

        return true;
    }
}
