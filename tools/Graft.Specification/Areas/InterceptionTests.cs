namespace Graft.Specification;

public class InterceptionSetup : InterceptionTestBase.InterceptionFixtureBase
{
    protected override string StoreName => "Interception";

    protected override bool RecreateStore => true;

    protected override bool ShouldSubscribeToDiagnosticListener => false;

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    protected override IServiceCollection InjectInterceptors(
        IServiceCollection serviceCollection,
        IEnumerable<IInterceptor> injectedInterceptors
    ) => base.InjectInterceptors(serviceCollection.AddProvider(), injectedInterceptors);
}

public class DiagnosedInterceptionSetup : InterceptionSetup
{
    protected override bool ShouldSubscribeToDiagnosticListener => true;
}

public class CommandInterceptionTests(InterceptionSetup setup)
    : CommandInterceptionTestBase(setup),
        IClassFixture<InterceptionSetup>;

public class CommandInterceptionDiagnosedTests(DiagnosedInterceptionSetup setup)
    : CommandInterceptionTestBase(setup),
        IClassFixture<DiagnosedInterceptionSetup>;

public class QueryExpressionInterceptionTests(InterceptionSetup setup)
    : QueryExpressionInterceptionTestBase(setup),
        IClassFixture<InterceptionSetup>;

public class QueryExpressionInterceptionDiagnosedTests(DiagnosedInterceptionSetup setup)
    : QueryExpressionInterceptionTestBase(setup),
        IClassFixture<DiagnosedInterceptionSetup>;

public class SaveChangesInterceptionTests(InterceptionSetup setup)
    : SaveChangesInterceptionTestBase(setup),
        IClassFixture<InterceptionSetup>;

public class SaveChangesInterceptionDiagnosedTests(DiagnosedInterceptionSetup setup)
    : SaveChangesInterceptionTestBase(setup),
        IClassFixture<DiagnosedInterceptionSetup>;

public abstract class TransactionInterceptionTestsBase(InterceptionSetup setup) : TransactionInterceptionTestBase(setup)
{
    // Skipped rather than waived: it fails inside BeginTransaction, which leaves the connection in a transaction for
    // the next test.
    [Theory(Skip = "It expects ReadUncommitted, and transactions of Graft are serializable.")]
    public override Task Intercept_BeginTransaction_with_isolation_level(bool async) => Task.CompletedTask;
}

public class TransactionInterceptionTests(InterceptionSetup setup)
    : TransactionInterceptionTestsBase(setup),
        IClassFixture<InterceptionSetup>;

public class TransactionInterceptionDiagnosedTests(DiagnosedInterceptionSetup setup)
    : TransactionInterceptionTestsBase(setup),
        IClassFixture<DiagnosedInterceptionSetup>;

public abstract class ConnectionInterceptionTestsBase(InterceptionSetup setup) : ConnectionInterceptionTestBase(setup)
{
    protected override DbContextOptionsBuilder ConfigureProvider(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.UseProvider();

    protected override BadUniverseContext CreateBadUniverse(DbContextOptionsBuilder optionsBuilder) =>
        new(optionsBuilder.UseProvider(Provider.BadConnectionString).Options);
}

public class ConnectionInterceptionTests(InterceptionSetup setup)
    : ConnectionInterceptionTestsBase(setup),
        IClassFixture<InterceptionSetup>;

public class ConnectionInterceptionDiagnosedTests(DiagnosedInterceptionSetup setup)
    : ConnectionInterceptionTestsBase(setup),
        IClassFixture<DiagnosedInterceptionSetup>;

public class MaterializationInterceptionTests(NonSharedFixture setup)
    : MaterializationInterceptionTestBase<MaterializationInterceptionTests.LibraryStore>(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;

    public class LibraryStore(DbContextOptions options) : LibraryContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<TestEntity30244>().OwnsMany(entity => entity.Settings, settings => settings.ToJson());
        }
    }
}
