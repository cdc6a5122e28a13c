using Graft.Specification;

// The generated migrations name the fixture as a type argument, but don't import its namespace.
namespace Microsoft.EntityFrameworkCore;

public class RuntimeMigrationTests(RuntimeMigrationTests.Setup setup)
    : RuntimeMigrationTestBase<RuntimeMigrationTests.Setup>(setup)
{
    protected override Assembly ProviderAssembly => Provider.Assembly;

    protected override List<string> GetTableNames(DbConnection connection)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = """
            SELECT name FROM sqlite_master
            WHERE type = 'table' AND name <> '__EFMigrationsHistory' AND name NOT GLOB 'sqlite_*'
                AND name NOT GLOB '_graft_*'
            """;
        using DbDataReader tables = command.ExecuteReader();
        return [.. tables.Cast<DbDataRecord>().Select(static table => table.GetString(0))];
    }

    public class Setup : RuntimeMigrationFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}
