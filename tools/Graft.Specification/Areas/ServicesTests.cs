using Graft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Sqlite.Diagnostics.Internal;

namespace Graft.Specification;

public class DesignTimeTests(DesignTimeTests.Setup setup) : DesignTimeTestBase<DesignTimeTests.Setup>(setup)
{
    protected override Assembly ProviderAssembly => Provider.Assembly;

    public class Setup : DesignTimeFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class LoggingTests : LoggingRelationalTestBase<GraftDbContextOptionsBuilder, GraftOptionsExtension>
{
    protected override string ProviderName => "Graft.EntityFrameworkCore";

    protected override string ProviderVersion =>
        Provider.Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

    protected override TestLogger CreateTestLogger() => new TestLogger<SqliteLoggingDefinitions>();

    protected override DbContextOptionsBuilder CreateOptionsBuilder(
        IServiceCollection services,
        Action<RelationalDbContextOptionsBuilder<GraftDbContextOptionsBuilder, GraftOptionsExtension>> action
    ) =>
        new DbContextOptionsBuilder()
            .UseInternalServiceProvider(services.AddEntityFrameworkGraft().BuildServiceProvider(validateScopes: true))
            .UseGraft("Host=127.0.0.1:1", action);
}

public class ModelBuilding101Tests : ModelBuilding101RelationalTestBase
{
    protected override DbContextOptionsBuilder ConfigureContext(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.UseProvider();
}

public class ServiceCollectionExtensionsTests() : RelationalServiceCollectionExtensionsTestBase(Helpers.Instance);

public class ApiConsistencyTests(ApiConsistencyTests.Setup setup)
    : ApiConsistencyTestBase<ApiConsistencyTests.Setup>(setup)
{
    protected override Assembly TargetAssembly => Provider.Assembly;

    protected override void AddServices(ServiceCollection serviceCollection) => serviceCollection.AddProvider();

    public class Setup : ApiConsistencyFixtureBase
    {
        public override HashSet<Type> FluentApiTypes { get; } =
        [
            typeof(GraftDbContextOptionsBuilder),
            typeof(GraftDbContextOptionsBuilderExtensions),
            typeof(GraftServiceCollectionExtensions),
        ];
    }
}

public class SeedingTests : SeedingTestBase
{
    protected override TestStore TestStore { get; } = new Store("Seeding", shared: false);

    protected override SeedingContext CreateContextWithEmptyDatabase(string testId) => new SeedingStore(testId);

    protected class SeedingStore(string testId) : SeedingContext(testId)
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
            optionsBuilder.UseProvider(Databases.Take($"Seeding{TestId}"));
    }
}

public class TwoDatabasesTests(TwoDatabasesTests.Setup setup)
    : TwoDatabasesTestBase(setup),
        IClassFixture<TwoDatabasesTests.Setup>
{
    protected override string DummyConnectionString => Provider.IsMicrosofts ? "Data Source=Dummy" : "Host=127.0.0.1:1";

    protected override DbContextOptionsBuilder CreateTestOptions(
        DbContextOptionsBuilder optionsBuilder,
        bool withConnectionString = false,
        bool withNullConnectionString = false
    ) =>
        !withConnectionString
            ? optionsBuilder.UseProvider()
            : optionsBuilder.UseProvider(withNullConnectionString ? null : DummyConnectionString);

    protected override TwoDatabasesWithDataContext CreateBackingContext(string databaseName)
    {
        TwoDatabasesWithDataContext context = new(
            ((Setup)Fixture).CreateOptions(new Store(databaseName, shared: false))
        );

        // A database reused from another test still has tables, in which case this test wouldn't create its own.
        context.Database.EnsureDeleted();
        return context;
    }

    public class Setup : ServiceProviderFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}
