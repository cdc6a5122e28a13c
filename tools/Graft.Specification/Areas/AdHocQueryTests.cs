using Microsoft.EntityFrameworkCore.TestModels.NullSemanticsModel;

namespace Graft.Specification;

public class AdHocMiscellaneousQueryTests(NonSharedFixture setup) : AdHocMiscellaneousQueryRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;

    protected override DbContextOptionsBuilder SetParameterizedCollectionMode(
        DbContextOptionsBuilder optionsBuilder,
        ParameterTranslationMode parameterizedCollectionMode
    ) => optionsBuilder.Set(options => options.WithUseParameterizedCollectionMode(parameterizedCollectionMode));

    protected override Task Seed2951(Context2951 context) =>
        context.Database.ExecuteSqlRawAsync(
            "CREATE TABLE ZeroKey(Id int); INSERT INTO ZeroKey VALUES(NULL)",
            TestContext.Current.CancellationToken
        );

    protected override Task Seed30915(Context30915 context) =>
        context.Database.ExecuteSqlRawAsync(
            """
            INSERT INTO Statuses (PickupStatusId, Name) VALUES (1, 'Active'), (2, 'NoRequests'), (3, 'Busy');
            INSERT INTO Requests (PickupStatusId, Priority) VALUES (1, 5), (1, NULL), (3, 7);
            """,
            TestContext.Current.CancellationToken
        );
}

public class AdHocPrecompiledQueryTests(NonSharedFixture setup, ITestOutputHelper output)
    : AdHocPrecompiledQueryRelationalTestBase(setup, output)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;

    protected override PrecompiledQueryTestHelpers PrecompiledQueryTestHelpers => PrecompiledHelpers.Instance;

    protected override bool AlwaysPrintGeneratedSources => false;
}

public class AdHocQuerySplittingQueryTests(NonSharedFixture setup) : AdHocQuerySplittingQueryTestBase(setup)
{
    private static readonly FieldInfo Splitting = typeof(RelationalOptionsExtension).GetField(
        "_querySplittingBehavior",
        BindingFlags.NonPublic | BindingFlags.Instance
    );

    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;

    protected override DbContextOptionsBuilder SetQuerySplittingBehavior(
        DbContextOptionsBuilder optionsBuilder,
        QuerySplittingBehavior splittingBehavior
    ) => optionsBuilder.Set(options => options.WithUseQuerySplittingBehavior(splittingBehavior));

    protected override DbContextOptionsBuilder ClearQuerySplittingBehavior(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.Set(options =>
        {
            Splitting.SetValue(options, null);
            return options;
        });
}

public class MappingQueryTests(MappingQueryTests.Setup setup) : MappingQueryTestBase<MappingQueryTests.Setup>(setup)
{
    public class Setup : MappingQueryFixtureBase
    {
        protected override string DatabaseSchema => null;

        // This model maps only some of the tables, so the full Northwind model must create them.
        public override async ValueTask InitializeAsync()
        {
            var northwind = new NorthwindSetup<NoopModelCustomizer>();
            await northwind.InitializeAsync();
            await northwind.DisposeAsync();
            await base.InitializeAsync();
        }

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            modelBuilder
                .Entity<MappedCustomer>()
                .ToTable("Customers")
                .Property(customer => customer.CompanyName2)
                .HasColumnName("CompanyName");
        }
    }
}

public class NullSemanticsQuerySetup : NullSemanticsQueryFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class NullSemanticsQueryTests(NullSemanticsQuerySetup setup)
    : NullSemanticsQueryTestBase<NullSemanticsQuerySetup>(setup)
{
    protected override NullSemanticsContext CreateContext(bool useRelationalNulls = false)
    {
        var context = new NullSemanticsContext(
            new DbContextOptionsBuilder(Fixture.CreateOptions())
                .Set(options => options.WithUseRelationalNulls(useRelationalNulls))
                .Options
        );
        context.ChangeTracker.QueryTrackingBehavior = QueryTrackingBehavior.NoTracking;
        return context;
    }
}

public class PrecompiledQueryTests(PrecompiledQueryTests.Setup setup, ITestOutputHelper output)
    : PrecompiledQueryRelationalTestBase(setup, output),
        IClassFixture<PrecompiledQueryTests.Setup>
{
    protected override bool AlwaysPrintGeneratedSources => false;

    public class Setup : PrecompiledQueryRelationalFixture
    {
        public override PrecompiledQueryTestHelpers PrecompiledQueryTestHelpers => PrecompiledHelpers.Instance;

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class PrecompiledSqlPregenerationQueryTests(
    PrecompiledSqlPregenerationQueryTests.Setup setup,
    ITestOutputHelper output
)
    : PrecompiledSqlPregenerationQueryRelationalTestBase(setup, output),
        IClassFixture<PrecompiledSqlPregenerationQueryTests.Setup>
{
    protected override bool AlwaysPrintGeneratedSources => false;

    public class Setup : PrecompiledSqlPregenerationQueryRelationalFixture
    {
        public override PrecompiledQueryTestHelpers PrecompiledQueryTestHelpers => PrecompiledHelpers.Instance;

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}
