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

    /// <summary>Builds the schema table, querying the cluster for the definitions of the source tables.</summary>
    internal static DataTable Of(
        GraftConnection connection,
        string sql,
        ResultRows rows,
        ResultProfile profile,
        CommandBehavior behavior
    )
    {
        var table = new DataTable("SchemaTable");
        foreach ((string name, Type type) in Fields)
        {
            table.Columns.Add(name, type);
        }

        SelectShape? shape = rows.Columns.Any(static column => column.Table.Length > 0) ? SelectShape.Parse(sql) : null;
        Dictionary<string, List<TableColumn>> tables = ReadTables(connection, shape);
        var sources = new TableColumn?[rows.FieldCount];
        for (int ordinal = 0; ordinal < sources.Length; ordinal++)
        {
            if (
                tables.TryGetValue(NameText.Fold(rows.Columns[ordinal].Table), out List<TableColumn>? columns)
                && shape!.SourceOf(rows.Columns, ordinal) is { } name
            )
            {
                sources[ordinal] = Find(columns, NameText.Fold(name));
            }

            DataRow row = table.Rows.Add();
            row[SchemaTableColumn.ColumnOrdinal] = ordinal;
            row[SchemaTableColumn.DataType] = sources[ordinal] is { IsRowId: true }
                ? typeof(long)
                : ResultRows.TypeOf(profile.CommonKind(ordinal));
            row["DataTypeName"] = rows.GetDataTypeName(ordinal);
            DescribeSource(row, connection, rows.Columns[ordinal], sources[ordinal]);
        }

        if (shape is { PreservesRows: true } && tables.Count == 1)
        {
            AddConstraints(table, tables.Values.Single(), sources, profile, behavior);
        }

        table.AcceptChanges();
        return table;
    }

    // Returns no tables if the query also reads a view, which may rename the columns of any table.
    private static Dictionary<string, List<TableColumn>> ReadTables(GraftConnection connection, SelectShape? shape)
    {
        var tables = new Dictionary<string, List<TableColumn>>(StringComparer.Ordinal);
        foreach (
            string name in (shape?.Tables ?? [])
                .Select(static name => NameText.Fold(name))
                .Distinct(StringComparer.Ordinal)
        )
        {
            tables[name] = TableColumn.Read(connection, name);
            if (tables[name].Count == 0)
            {
                tables.Clear();
                break;
            }
        }

        return tables;
    }

    private static TableColumn? Find(List<TableColumn> columns, string name) =>
        columns.Find(column => NameText.Fold(column.Name) == name)
        ?? columns.Find(column => column.IsRowId && name is "rowid" or "oid" or "_rowid_");

    private static void DescribeSource(DataRow row, GraftConnection connection, SqlColumn column, TableColumn? source)
    {
        row[SchemaTableColumn.ColumnName] = column.Name;
        row[SchemaTableColumn.ColumnSize] = -1;
        row[SchemaTableOptionalColumn.BaseServerName] = connection.DataSource;
        row[SchemaTableColumn.IsExpression] = column.Table.Length == 0 || source is { IsGenerated: true };
        if (column.Table.Length == 0)
        {
            row[SchemaTableColumn.IsAliased] = true;
            return;
        }

        row[SchemaTableOptionalColumn.BaseCatalogName] = "main";
        row[SchemaTableColumn.BaseTableName] = column.Table;
        row[SchemaTableColumn.AllowDBNull] = true;
        row[SchemaTableColumn.IsKey] = false;
        row[SchemaTableColumn.IsUnique] = false;
        row[SchemaTableOptionalColumn.IsAutoIncrement] = false;
        if (source is not null)
        {
            row[SchemaTableColumn.BaseColumnName] = source.Name;
            row[SchemaTableColumn.IsAliased] = source.Name != column.Name;
        }
    }

    // A DataTable enforces these constraints, and silently merges rows whose keys it considers equal.
    private static void AddConstraints(
        DataTable table,
        List<TableColumn> declared,
        TableColumn?[] sources,
        ResultProfile profile,
        CommandBehavior behavior
    )
    {
        // A command builder passes both flags, and needs the key regardless of its values.
        bool IsDistinct(params int[] ordinals) =>
            behavior.HasFlag(CommandBehavior.SchemaOnly | CommandBehavior.KeyInfo) || profile.IsDistinct(ordinals);
        int[] key = [.. declared.Where(static each => each.IsKey).Select(each => Array.IndexOf(sources, each))];
        bool hasKey = key.Length > 0 && !key.Contains(-1) && (sources[key[0]]!.IsRowId || IsDistinct(key));
        for (int ordinal = 0; ordinal < sources.Length; ordinal++)
        {
            if (sources[ordinal] is not { } source || profile.HasNull(ordinal))
            {
                continue;
            }

            // A new row may leave its rowid NULL, but a DataTable's primary key must not be nullable.
            bool isRequired = source.IsNotNull || (source.IsRowId && behavior.HasFlag(CommandBehavior.KeyInfo));
            DataRow row = table.Rows[ordinal];
            row[SchemaTableColumn.AllowDBNull] = !isRequired;
            row[SchemaTableColumn.IsKey] = hasKey && key.Contains(ordinal);
            row[SchemaTableColumn.IsUnique] = source is { IsUnique: true, IsNotNull: true } && IsDistinct(ordinal);
            row[SchemaTableOptionalColumn.IsAutoIncrement] = source.IsAutoIncrement;
        }
    }
}
