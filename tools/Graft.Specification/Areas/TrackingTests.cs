using Microsoft.EntityFrameworkCore.TestModels.TransportationModel;
using Fields = Microsoft.EntityFrameworkCore.TestModels.ManyToManyFieldsModel;

namespace Graft.Specification;

public class ComplexTypesTrackingTests(ComplexTypesTrackingTests.Setup setup, ITestOutputHelper output)
    : ComplexTypesTrackingRelationalTestBase<ComplexTypesTrackingTests.Setup>(setup, output)
{
    public class Setup : RelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class CompositeKeyEndToEndTests(CompositeKeyEndToEndTests.Setup setup)
    : CompositeKeyEndToEndTestBase<CompositeKeyEndToEndTests.Setup>(setup)
{
    public class Setup : CompositeKeyEndToEndFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ConcurrencyDetectorDisabledTests(ConcurrencyDetectorDisabledTests.Setup setup)
    : ConcurrencyDetectorDisabledRelationalTestBase<ConcurrencyDetectorDisabledTests.Setup>(setup)
{
    public class Setup : ConcurrencyDetectorFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).EnableThreadSafetyChecks(false);
    }
}

public class ConcurrencyDetectorEnabledTests(ConcurrencyDetectorEnabledTests.Setup setup)
    : ConcurrencyDetectorEnabledRelationalTestBase<ConcurrencyDetectorEnabledTests.Setup>(setup)
{
    public class Setup : ConcurrencyDetectorFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ConferencePlannerTests(ConferencePlannerTests.Setup setup)
    : ConferencePlannerTestBase<ConferencePlannerTests.Setup>(setup)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Setup : ConferencePlannerFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class EntitySplittingTests(NonSharedFixture setup, ITestOutputHelper output)
    : EntitySplittingTestBase(setup, output)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class FieldMappingTests(FieldMappingTests.Setup setup) : FieldMappingTestBase<FieldMappingTests.Setup>(setup)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Setup : FieldMappingFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class FieldsOnlyLoadTests(FieldsOnlyLoadTests.Setup setup)
    : FieldsOnlyLoadTestBase<FieldsOnlyLoadTests.Setup>(setup)
{
    public class Setup : FieldsOnlyLoadFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class JsonTypesTests(NonSharedFixture setup) : JsonTypesRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class KeysWithConvertersTests(KeysWithConvertersTests.Setup setup)
    : KeysWithConvertersTestBase<KeysWithConvertersTests.Setup>(setup)
{
    public class Setup : KeysWithConvertersFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        // Omit the base options, which turn a warning that this model causes into an error.
        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) => builder;
    }
}

public class LazyLoadProxyTests(LazyLoadProxyTests.Setup setup)
    : LazyLoadProxyRelationalTestBase<LazyLoadProxyTests.Setup>(setup)
{
    public class Setup : LoadRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder.UseLazyLoadingProxies());
    }
}

public class LoadTests(LoadTests.Setup setup) : LoadTestBase<LoadTests.Setup>(setup)
{
    public class Setup : LoadFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ManyToManyFieldsLoadTests(ManyToManyFieldsLoadTests.Setup setup)
    : ManyToManyFieldsLoadTestBase<ManyToManyFieldsLoadTests.Setup>(setup)
{
    public class Setup : ManyToManyFieldsLoadFixtureBase, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            modelBuilder
                .Entity<Fields.JoinOneSelfPayload>()
                .Property(join => join.Payload)
                .HasDefaultValueSql("CURRENT_TIMESTAMP");
            modelBuilder
                .Entity<Fields.JoinOneToThreePayloadFull>()
                .Property(join => join.Payload)
                .HasDefaultValue("Generated");
            modelBuilder
                .SharedTypeEntity<Dictionary<string, object>>("JoinOneToThreePayloadFullShared")
                .IndexerProperty<string>("Payload")
                .HasDefaultValue("Generated");
        }
    }
}

public class ManyToManyLoadTests(ManyToManyLoadTests.Setup setup)
    : ManyToManyLoadTestBase<ManyToManyLoadTests.Setup>(setup)
{
    public class Setup : ManyToManyLoadFixtureBase, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            Payloads.SetDefaults(modelBuilder);
        }

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
    }
}

public class ManyToManyTrackingTests(ManyToManyTrackingTests.Setup setup)
    : ManyToManyTrackingRelationalTestBase<ManyToManyTrackingTests.Setup>(setup)
{
    public class Setup : ManyToManyTrackingRelationalFixture, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            Payloads.SetDefaults(modelBuilder);
        }

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
    }
}

public class MusicStoreTests(MusicStoreTests.Setup setup) : MusicStoreTestBase<MusicStoreTests.Setup>(setup)
{
    public class Setup : MusicStoreFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class NotificationEntitiesTests(NotificationEntitiesTests.Setup setup)
    : NotificationEntitiesTestBase<NotificationEntitiesTests.Setup>(setup)
{
    public class Setup : NotificationEntitiesFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class OverzealousInitializationTests(OverzealousInitializationTests.Setup setup)
    : OverzealousInitializationTestBase<OverzealousInitializationTests.Setup>(setup)
{
    public class Setup : OverzealousInitializationFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class PropertyValuesTests(PropertyValuesTests.Setup setup)
    : PropertyValuesRelationalTestBase<PropertyValuesTests.Setup>(setup)
{
    public class Setup : PropertyValuesRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class TableSplittingTests(NonSharedFixture setup, ITestOutputHelper output)
    : TableSplittingTestBase(setup, output)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        base.OnModelCreating(modelBuilder);
        modelBuilder.Entity<Engine>().ToTable("Vehicles").Property(engine => engine.Computed).HasComputedColumnSql("1");
    }
}

public class TPTTableSplittingTests(NonSharedFixture setup, ITestOutputHelper output)
    : TPTTableSplittingTestBase(setup, output)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class ValueConvertersEndToEndTests(ValueConvertersEndToEndTests.Setup setup)
    : ValueConvertersEndToEndTestBase<ValueConvertersEndToEndTests.Setup>(setup)
{
    public class Setup : ValueConvertersEndToEndFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class WithConstructorsTests(WithConstructorsTests.Setup setup)
    : WithConstructorsTestBase<WithConstructorsTests.Setup>(setup)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Setup : WithConstructorsFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            modelBuilder.Entity<BlogQuery>().HasNoKey().ToSqlQuery("SELECT * FROM \"Blog\"");
        }
    }
}
