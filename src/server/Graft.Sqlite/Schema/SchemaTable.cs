using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// A virtual table that mirrors the schema table, including its rowids, but omits Graft's internal tables.
/// </summary>
internal sealed unsafe class SchemaTable(SqliteLibrary library, nint database) : ReadOnlyTable(library, Definition)
{
    /// <summary>
    /// The table's name. No client table can have this name, because SQLite reserves the <c>sqlite_</c> prefix.
    /// </summary>
    internal const string Name = "sqlite_graft_schema";

    /// <summary>The name in UTF-8, as SQLite reports it.</summary>
    internal static ReadOnlySpan<byte> NameBytes => "sqlite_graft_schema"u8;

    private const int RowIdColumn = 5;

    private const string Definition = "CREATE TABLE x(type text, name text, tbl_name text, rootpage int, sql text)";

    private static readonly byte[] Rows = Encoding.UTF8.GetBytes(
        "SELECT type, name, tbl_name, rootpage, sql, rowid FROM main.sqlite_master"
            + " WHERE substr(tbl_name, 1, 7)<>'_graft_' ORDER BY rowid"
    );

    /// <summary>Registers the table on a connection.</summary>
    /// <exception cref="SqliteException">SQLite rejected the registration.</exception>
    internal static void Register(SqliteConnection connection)
    {
        new SchemaTable(connection.Library, connection.Handle).AddTo(connection, Name);
        connection.Execute($"SELECT 1 FROM {Name} LIMIT 0");
    }

    protected override ITableCursor OpenCursor() => new RowCursor(Library, database);

    private sealed class RowCursor(SqliteLibrary library, nint database) : ITableCursor
    {
        private nint _statement;

        public bool IsAtEnd { get; private set; } = true;

        public long RowId => library.ColumnInt64(_statement, RowIdColumn);

        public void Dispose() => library.FinalizeStatement(_statement);

        public int Start(int count, nint* values)
        {
            library.FinalizeStatement(_statement);
            _statement = 0;
            int code;
            fixed (byte* sql = Rows)
            fixed (nint* statement = &_statement)
            {
                byte* tail;
                code = library.PrepareV3(database, sql, Rows.Length, 0, statement, &tail);
            }

            return code == ResultCode.Ok ? MoveNext() : code;
        }

        public int MoveNext()
        {
            int code = library.Step(_statement);
            IsAtEnd = code != ResultCode.Row;
            return code is ResultCode.Row or ResultCode.Done ? ResultCode.Ok : code;
        }

        public void ReturnColumn(nint context, int column) =>
            library.ResultValue(context, library.ColumnValue(_statement, column));
    }
}
