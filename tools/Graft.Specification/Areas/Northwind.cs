namespace Graft.Specification;

public class NorthwindStore(DbContextOptions options) : NorthwindRelationalContext(options);

public class NorthwindSetup<TModelCustomizer> : NorthwindQueryRelationalFixture<TModelCustomizer>
    where TModelCustomizer : ITestModelCustomizer, new()
{
    protected override Type ContextType => typeof(NorthwindStore);

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    protected override async Task SeedAsync(NorthwindContext context)
    {
        await base.SeedAsync(context);
        await context.Database.ExecuteSqlRawAsync(
            """
            CREATE VIEW "Alphabetical list of products" AS
            SELECT "ProductID", "ProductName", 'Food' AS "CategoryName" FROM "Products" WHERE NOT "Discontinued"
            """,
            TestContext.Current.CancellationToken
        );
    }
}

public class FromSqlQueryTests(NorthwindSetup<NoopModelCustomizer> setup)
    : FromSqlQueryTestBase<NorthwindSetup<NoopModelCustomizer>>(setup)
{
    protected override DbParameter CreateDbParameter(string name, object value) => Provider.Parameter(name, value);
}

public class SqlQueryTests(NorthwindSetup<NoopModelCustomizer> setup)
    : SqlQueryTestBase<NorthwindSetup<NoopModelCustomizer>>(setup)
{
    protected override DbParameter CreateDbParameter(string name, object value) => Provider.Parameter(name, value);
}

public class NorthwindSqlQueryTests(NorthwindSetup<NoopModelCustomizer> setup)
    : NorthwindSqlQueryTestBase<NorthwindSetup<NoopModelCustomizer>>(setup)
{
    protected override DbParameter CreateDbParameter(string name, object value) => Provider.Parameter(name, value);
}

public class NorthwindDbFunctionsQueryTests(NorthwindSetup<NoopModelCustomizer> setup)
    : NorthwindDbFunctionsQueryRelationalTestBase<NorthwindSetup<NoopModelCustomizer>>(setup)
{
    protected override string CaseInsensitiveCollation => "NOCASE";

    protected override string CaseSensitiveCollation => "BINARY";
}
