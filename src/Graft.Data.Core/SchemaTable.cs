using System.Data;
using System.Data.Common;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Describes the columns of a result in the format of <see cref="DbDataReader.GetSchemaTable"/>.</summary>
internal static class SchemaTable
{
    private static readonly (string Name, Type Type)[] Fields =
    [
        (SchemaTableColumn.ColumnName, typeof(string)),
        (SchemaTableColumn.ColumnOrdinal, typeof(int)),
        (SchemaTableColumn.ColumnSize, typeof(int)),
        (SchemaTableColumn.NumericPrecision, typeof(short)),
        (SchemaTableColumn.NumericScale, typeof(short)),
        (SchemaTableColumn.IsUnique, typeof(bool)),
        (SchemaTableColumn.IsKey, typeof(bool)),
        (SchemaTableOptionalColumn.BaseServerName, typeof(string)),
        (SchemaTableOptionalColumn.BaseCatalogName, typeof(string)),
        (SchemaTableColumn.BaseColumnName, typeof(string)),
        (SchemaTableColumn.BaseSchemaName, typeof(string)),
        (SchemaTableColumn.BaseTableName, typeof(string)),
        (SchemaTableColumn.DataType, typeof(Type)),
        ("DataTypeName", typeof(string)),
        (SchemaTableColumn.AllowDBNull, typeof(bool)),
        (SchemaTableColumn.IsAliased, typeof(bool)),
        (SchemaTableColumn.IsExpression, typeof(bool)),
        (SchemaTableOptionalColumn.IsAutoIncrement, typeof(bool)),
        (SchemaTableColumn.IsLong, typeof(bool)),
    ];

    /// <summary>Builds the schema table, querying the cluster for the columns' source tables.</summary>
    internal static DataTable Of(GraftConnection connection, ResultRows rows)
    {
        var table = new DataTable("SchemaTable");
        foreach ((string name, Type type) in Fields)
        {
            table.Columns.Add(name, type);
        }

        var known = new Dictionary<string, IReadOnlyDictionary<string, TableColumn>>(StringComparer.OrdinalIgnoreCase);
        for (int ordinal = 0; ordinal < rows.FieldCount; ordinal++)
        {
            SqlColumn column = rows.Columns[ordinal];
            TableColumn? source = null;
            if (column.Table.Length > 0)
            {
                if (!known.TryGetValue(column.Table, out IReadOnlyDictionary<string, TableColumn>? columns))
                {
                    known[column.Table] = columns = Read(connection, column.Table);
                }

                source = columns.GetValueOrDefault(column.Name);
            }

            table.Rows.Add(Describe(connection, rows, ordinal, source));
        }

        return table;
    }

    private static object?[] Describe(GraftConnection connection, ResultRows rows, int ordinal, TableColumn? source)
    {
        SqlColumn column = rows.Columns[ordinal];
        bool isOfTable = column.Table.Length > 0;
        return
        [
            rows.GetName(ordinal),
            ordinal,
            -1,
            DBNull.Value,
            DBNull.Value,
            source is null ? DBNull.Value : source.IsUnique,
            source is null ? DBNull.Value : source.IsKey,
            connection.DataSource,
            isOfTable ? connection.Database : DBNull.Value,
            source is null ? DBNull.Value : source.Name,
            DBNull.Value,
            isOfTable ? column.Table : DBNull.Value,
            source?.Type ?? rows.GetFieldType(ordinal),
            rows.GetDataTypeName(ordinal),
            source is null
                ? isOfTable
                    ? true
                    : DBNull.Value
                : !source.IsNotNull,
            source is null,
            !isOfTable,
            source is null ? DBNull.Value : source.IsAutoIncrement,
            DBNull.Value,
        ];
    }

    private static Dictionary<string, TableColumn> Read(GraftConnection connection, string table)
    {
        const string Columns = """
            SELECT c.name, c."notnull", c.pk, c.type,
                EXISTS (SELECT 1 FROM temp.pragma_index_list($table) AS i WHERE i."unique" AND i.partial = 0
                    AND (SELECT group_concat(x.name, char(0)) FROM temp.pragma_index_info(i.name) AS x) = c.name),
                (SELECT count(*) FROM temp.pragma_table_xinfo($table) AS k WHERE k.pk > 0),
                (SELECT sql LIKE '%AUTOINCREMENT%' FROM sqlite_master WHERE name = $table AND type = 'table')
            FROM temp.pragma_table_xinfo($table) AS c
            """;
        var columns = new Dictionary<string, TableColumn>(StringComparer.OrdinalIgnoreCase);
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = Columns;
        command.Parameters.AddWithValue("$table", table);
        using (GraftDataReader reader = command.ExecuteReader())
        {
            while (reader.Read())
            {
                bool isKey = reader.GetInt64(2) > 0;
                bool isRowId =
                    isKey
                    && reader.GetInt64(5) == 1
                    && reader.GetString(3).Equals("INTEGER", StringComparison.OrdinalIgnoreCase);
                columns[reader.GetString(0)] = new TableColumn(
                    reader.GetString(0),
                    reader.GetString(3),
                    reader.GetBoolean(1),
                    isKey,
                    reader.GetBoolean(4),
                    isRowId && !reader.IsDBNull(6) && reader.GetBoolean(6)
                );
            }
        }

        foreach (TableColumn column in columns.Values)
        {
            column.Type = MostCommonType(connection, table, column);
        }

        return columns;
    }

    // A SQLite column can hold values of any type.
    private static Type MostCommonType(GraftConnection connection, string table, TableColumn column)
    {
        string type = $"typeof({Quote(column.Name)})";
        using GraftCommand command = connection.CreateCommand();
        command.CommandText =
            $"SELECT {type} FROM {Quote(table)} WHERE {type} <> 'null' GROUP BY {type} ORDER BY count(*) DESC LIMIT 1";
        return (string?)command.ExecuteScalar() switch
        {
            "integer" => typeof(long),
            "real" => typeof(double),
            "text" => typeof(string),
            "blob" => typeof(byte[]),
            _ => ResultRows.TypeOf(
                column.Declared.Length == 0 ? SqlValueKind.Blob : ResultRows.Affinity(column.Declared)
            ),
        };
    }

    private static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private sealed record TableColumn(
        string Name,
        string Declared,
        bool IsNotNull,
        bool IsKey,
        bool IsUnique,
        bool IsAutoIncrement
    )
    {
        internal Type Type { get; set; } = typeof(byte[]);
    }
}
