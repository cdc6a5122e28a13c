using System.Text;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>A column as its table declares it.</summary>
internal sealed record TableColumn(string Name, bool IsNotNull, bool IsKey, bool IsUnique, bool IsGenerated)
{
    // A primary key without an index is the rowid. A virtual table has no root page, and enforces no declared key.
    private const string Query = """
        WITH found AS (
            SELECT rootpage, sql FROM (SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master)
            WHERE name = $table COLLATE NOCASE AND type IN ('table', 'view'))
        SELECT c.name, c."notnull", c.pk,
            EXISTS (SELECT 1 FROM temp.pragma_index_list($table) AS i WHERE i."unique" AND NOT i.partial
                AND NOT EXISTS (SELECT 1 FROM temp.pragma_index_info(i.name) AS x WHERE x.cid <> c.cid)),
            c.hidden,
            iif(c.pk AND NOT EXISTS (SELECT 1 FROM temp.pragma_index_list($table) WHERE origin = 'pk'), found.sql, NULL)
        FROM found, temp.pragma_table_xinfo($table) AS c
        WHERE found.rootpage > 0 AND (SELECT count(*) FROM found) = 1
        """;

    internal bool IsRowId { get; private init; }

    internal bool IsAutoIncrement { get; private init; }

    /// <summary>
    /// Reads the columns of an ordinary table. Returns none if the name may refer to anything else, or if the account
    /// may not read the schema.
    /// </summary>
    internal static List<TableColumn> Read(GraftConnection connection, string table)
    {
        var columns = new List<TableColumn>();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = Query;
        command.Parameters.AddWithValue("$table", table);
        try
        {
            using GraftDataReader row = command.ExecuteReader();
            while (row.Read())
            {
                columns.Add(
                    new TableColumn(
                        row.GetString(0),
                        row.GetBoolean(1),
                        row.GetBoolean(2),
                        row.GetBoolean(3),
                        row.GetBoolean(4)
                    )
                    {
                        IsRowId = !row.IsDBNull(5),
                        IsAutoIncrement = !row.IsDBNull(5) && HasAutoIncrement(row.GetString(5)),
                    }
                );
            }

            return columns;
        }
        catch (GraftSqlException failed) when (failed.SqliteErrorCode == ResultCode.Authorization)
        {
            return [];
        }
    }

    private static bool HasAutoIncrement(string definition)
    {
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(definition));
        while (tokens.Next() && !tokens.Is("AUTOINCREMENT"u8)) { }

        return tokens.Kind == SqlTokenKind.Word;
    }
}
