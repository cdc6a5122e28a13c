using System.Data;
using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Tests the schema metadata of databases, results and commands.</summary>
public sealed class SchemaTests(SharedServer server)
{
    [Fact]
    public void A_result_is_described_as_by_Microsoft_Data_Sqlite()
    {
        const string Tables = """
            CREATE TABLE described(id INTEGER PRIMARY KEY AUTOINCREMENT, name VARCHAR(20) NOT NULL UNIQUE, price,
                made REAL);
            INSERT INTO described(name, price) VALUES ('one', 1.5), ('two', NULL);
            """;
        const string Sql = "SELECT id, name, price, made, price + 1 AS more FROM described";
        using SqliteConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();

        string[][] described =
        [
            .. new DbConnection[] { local, graft }.Select(connection =>
            {
                using DbCommand command = connection.CreateCommand();
                command.CommandText = Tables;
                command.ExecuteNonQuery();
                command.CommandText = Sql;
                using DbDataReader reader = command.ExecuteReader();
                DataTable table = reader.GetSchemaTable()!;
                return table
                    .Columns.Cast<DataColumn>()
                    .Where(static column => column.ColumnName != "BaseServerName")
                    .SelectMany(column =>
                        table
                            .Rows.Cast<DataRow>()
                            .Select(row => $"{row["ColumnName"]}.{column.ColumnName}: {Outcome.Show(row[column])}")
                    )
                    .ToArray();
            }),
        ];

        Assert.Equal(described[0], described[1]);
    }

    [Fact]
    public void A_result_fills_a_table()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE filled(id INTEGER PRIMARY KEY, name TEXT)");
        connection.Run("INSERT INTO filled VALUES (1, 'a'), (2, NULL)");
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = "SELECT * FROM filled";
        using GraftDataReader reader = command.ExecuteReader();

        using var table = new DataTable();
        table.Load(reader);

        Assert.Equal([1L, "a"], table.Rows[0].ItemArray);
        Assert.Equal([2L, DBNull.Value], table.Rows[1].ItemArray);
    }

    [Fact]
    public void A_database_lists_its_tables_columns_and_keys()
    {
        using GraftConnection connection = server.Open();
        connection.Run(
            """
            CREATE TABLE listed_parent(id INTEGER PRIMARY KEY);
            CREATE TABLE listed_child(parent REFERENCES listed_parent(id), name TEXT NOT NULL DEFAULT 'x');
            CREATE UNIQUE INDEX listed_index ON listed_child(name);
            """
        );

        Assert.Equal("listed_child", connection.GetSchema("tables", ["listed_child"]).Rows[0]["TABLE_NAME"]);
        DataTable columns = connection.GetSchema("Columns", ["listed_child"]);
        Assert.Equal(["parent", "name"], columns.Rows.Cast<DataRow>().Select(static row => row["COLUMN_NAME"]));
        Assert.Equal("'x'", connection.GetSchema("Columns", ["listed_child", "name"]).Rows[0]["COLUMN_DEFAULT"]);
        Assert.Equal("listed_index", connection.GetSchema("IndexColumns", ["listed_child"]).Rows[0]["INDEX_NAME"]);
        DataTable keys = connection.GetSchema("ForeignKeys", ["listed_child"]);
        Assert.Equal("listed_parent", keys.Rows[0]["REFERENCED_TABLE_NAME"]);
        Assert.All(connection.GetSchema().Rows.Cast<DataRow>(), row =>
            Assert.NotNull(connection.GetSchema((string)row["CollectionName"]))
        );
        Assert.Throws<ArgumentException>(() => connection.GetSchema("Colours"));
    }
}
