using Graft.Data;
using LinqToDB;
using LinqToDB.Data;
using LinqToDB.DataProvider.SQLite;

namespace Graft.Libraries;

/// <summary>Copies rows in bulk, rolls back a transaction, and reads the schema.</summary>
internal static class LinqToDbScenario
{
    internal static string Run(string connectionString)
    {
        DataOptions options = new DataOptions().UseConnectionFactory(
            SQLiteTools.GetDataProvider(SQLiteProvider.Microsoft),
            _ => new GraftConnection(connectionString)
        );

        using var database = new DataConnection(options);
        ITable<Product> products = database.CreateTable<Product>();
        products.BulkCopy([new Product { Id = 1, Price = 10 }, new Product { Id = 2, Price = 19.99m }]);
        using (database.BeginTransaction())
        {
            products.Delete();
        }

        IEnumerable<string?> tables = database
            .DataProvider.GetSchemaProvider()
            .GetSchema(database)
            .Tables.Select(table => table.TableName);
        IQueryable<decimal> prices = products.Select(each => each.Price);
        return $"prices {string.Join(',', prices)}; tables {string.Join(',', tables)}";
    }
}
