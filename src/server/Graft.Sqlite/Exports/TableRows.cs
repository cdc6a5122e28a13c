using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Writes the rows of a table as INSERT statements.</summary>
internal sealed class TableRows : IDisposable
{
    private const int PieceBytes = 16 << 10;

    private static readonly string[] RowIdNames = ["rowid", "_rowid_", "oid"];

    private readonly byte[] _insert;
    private readonly SqliteStatement _rows;

    private TableRows(string insert, SqliteStatement rows) =>
        (_insert, _rows) = (Encoding.Latin1.GetBytes(insert), rows);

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

    /// <summary>Writes the rows. Yields every few kilobytes, even within a value, so they can be sent.</summary>
    /// <exception cref="SqliteException">The table cannot be read.</exception>
    internal IEnumerable<bool> Write(ArrayBufferWriter<byte> output)
    {
        int columns = _rows.ColumnCount;
        int start = output.WrittenCount;
        while (_rows.StepOrThrow())
        {
            output.Write(_insert);
            for (int column = 0; column < columns; )
            {
                column = WriteValues(output, column, columns, start, out LiteralForm? form);
                if (form is not null)
                {
                    RawText.Write(output, form.Prefix);
                    for (int at = 0, length = _rows.Bytes(column).Length; at < length; )
                    {
                        at += WritePiece(output, form, _rows.Bytes(column)[at..]);
                        yield return true;
                    }

                    start = output.WrittenCount;
                    RawText.Write(output, form.Suffix);
                    WriteSeparator(output, column++, columns);
                }
                else if (output.WrittenCount - start >= PieceBytes)
                {
                    yield return true;
                    start = output.WrittenCount;
                }
            }
        }

        yield return true;
    }

    private static void WriteSeparator(ArrayBufferWriter<byte> output, int column, int columns) =>
        output.Write(column + 1 < columns ? ","u8 : ");\n"u8);

    // Writes values until the row ends, the output has grown by a piece, or a value is longer than a piece. Returns the
    // next column, and the form of such a long value.
    private int WriteValues(
        ArrayBufferWriter<byte> output,
        int column,
        int columns,
        int start,
        out LiteralForm? longForm
    )
    {
        longForm = null;
        for (; column < columns && output.WrittenCount - start < PieceBytes; column++)
        {
            SqlValueKind kind = _rows.Type(column);
            switch (kind)
            {
                case SqlValueKind.Integer:
                    SqlLiteral.Write(output, _rows.Integer(column));
                    break;
                case SqlValueKind.Real:
                    SqlLiteral.Write(output, _rows.Real(column));
                    break;
                case SqlValueKind.Null:
                    output.Write("NULL"u8);
                    break;
                default:
                    ReadOnlySpan<byte> value = _rows.Bytes(column, kind);
                    if (value.Length > PieceBytes)
                    {
                        longForm = SqlLiteral.FormOf(kind, value);
                        return column;
                    }

                    SqlLiteral.Write(output, kind, value);
                    break;
            }

            WriteSeparator(output, column, columns);
        }

        return column;
    }

    // A piece of text ends between two characters, because the caller may decode it.
    private static int WritePiece(ArrayBufferWriter<byte> output, LiteralForm form, ReadOnlySpan<byte> rest)
    {
        int length = Math.Min(rest.Length, PieceBytes);
        while (!form.IsHex && length < rest.Length && (rest[length] & 0xC0) == 0x80)
        {
            length++;
        }

        form.WriteEscaped(output, rest[..length]);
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
