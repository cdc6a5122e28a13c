namespace Graft.Specification;

public class F1Setup<TRowVersion> : F1RelationalFixture<TRowVersion>
{
    public override TestHelpers TestHelpers => Helpers.Instance;

    protected override string StoreName => $"F1{typeof(TRowVersion).Name}";

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class DataBindingTests(F1Setup<byte[]> setup) : DataBindingTestBase<F1Setup<byte[]>>(setup);

public class SerializationTests(F1Setup<byte[]> setup) : SerializationTestBase<F1Setup<byte[]>>(setup);

public class OptimisticConcurrencyTests(F1Setup<byte[]> setup)
    : OptimisticConcurrencyRelationalTestBase<F1Setup<byte[]>, byte[]>(setup)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());
}

public class OptimisticConcurrencyULongTests(F1Setup<ulong?> setup)
    : OptimisticConcurrencyRelationalTestBase<F1Setup<ulong?>, ulong?>(setup)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());
}

public class DataAnnotationTests(DataAnnotationTests.Setup setup)
    : DataAnnotationRelationalTestBase<DataAnnotationTests.Setup>(setup)
{
    protected override TestHelpers TestHelpers => Helpers.Instance;

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Setup : DataAnnotationRelationalFixtureBase, ITestSqlLoggerFactory
    {
        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public abstract class FindTests(FindTests.Setup setup) : FindTestBase<FindTests.Setup>(setup)
{
    public class BySetTests(Setup setup) : FindTests(setup)
    {
        protected override TestFinder Finder { get; } = new FindViaSetFinder();
    }

    public class ByContextTests(Setup setup) : FindTests(setup)
    {
        protected override TestFinder Finder { get; } = new FindViaContextFinder();
    }

    public class ByTypeTests(Setup setup) : FindTests(setup)
    {
        protected override TestFinder Finder { get; } = new FindViaNonGenericContextFinder();
    }

    public class Setup : FindFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);

            // SQLite can't generate part of a composite key, which owned collections use by default.
            modelBuilder.Entity<IntKey>(entity =>
            {
                entity.OwnsOne(
                    key => key.OwnedReference,
                    one =>
                    {
                        one.OwnsOne(owned => owned.NestedOwned);
                        one.OwnsMany(owned => owned.NestedOwnedCollection)
                            .ToTable("Nested")
                            .HasKey(owned => owned.Prop);
                    }
                );
                entity.OwnsMany(
                    key => key.OwnedCollection,
                    many =>
                    {
                        many.ToTable("Owned").HasKey(owned => owned.Prop);
                        many.OwnsOne(owned => owned.NestedOwned);
                        many.OwnsMany(owned => owned.NestedOwnedCollection)
                            .ToTable("OwnedNested")
                            .HasKey(owned => owned.Prop);
                    }
                );
            });
        }
    }
}

public class MonsterFixupTests(MonsterFixupTests.Setup setup) : MonsterFixupTestBase<MonsterFixupTests.Setup>(setup)
{
    public class Setup : MonsterFixupChangedOnlyFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating<TMessage, TProduct, TPhoto, TReview, TComputer, TDimensions>(
            ModelBuilder builder
        )
        {
            base.OnModelCreating<TMessage, TProduct, TPhoto, TReview, TComputer, TDimensions>(builder);
            builder.Entity<TMessage>().HasKey(message => message.MessageId);
            builder.Entity<TPhoto>().HasKey(photo => photo.PhotoId);
            builder.Entity<TReview>().HasKey(review => review.ReviewId);
        }
    }
}

public class StoreGeneratedFixupTests(StoreGeneratedFixupTests.Setup setup)
    : StoreGeneratedFixupRelationalTestBase<StoreGeneratedFixupTests.Setup>(setup)
{
    protected override bool EnforcesFKs => true;

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Setup : StoreGeneratedFixupRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class TransactionTests(TransactionTests.Setup setup) : TransactionTestBase<TransactionTests.Setup>(setup)
{
    protected override bool SnapshotSupported => false;

    protected override bool DirtyReadsOccur => false;

    protected override bool AmbientTransactionsSupported => true;

    protected override DbContext CreateContextWithConnectionString() =>
        new(
            Fixture
                .AddOptions(Store.Configure(new DbContextOptionsBuilder().UseProvider(TestStore.ConnectionString)))
                .UseInternalServiceProvider(Fixture.ServiceProvider)
                .Options
        );

    public class Setup : TransactionFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override async Task ReseedAsync()
        {
            await using PoolableDbContext context = CreateContext();
            await context.Set<TransactionCustomer>().ExecuteDeleteAsync(TestContext.Current.CancellationToken);
            await context.Set<TransactionOrder>().ExecuteDeleteAsync(TestContext.Current.CancellationToken);
            await SeedAsync(context);
        }
    }
}

public class UpdatesTests(UpdatesTests.Setup setup) : UpdatesRelationalTestBase<UpdatesTests.Setup>(setup)
{
    [Fact(Skip = "SQLite has no limit for the length of names.")]
    public override void Identifiers_are_generated_correctly() { }

    public class Setup : UpdatesRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class JsonUpdateSetup : JsonUpdateFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
    {
        base.OnModelCreating(modelBuilder, context);
        JsonSetup.IgnoreNestedCollections(modelBuilder);
    }
}

public class JsonUpdateTests(JsonUpdateSetup setup) : JsonUpdateTestBase<JsonUpdateSetup>(setup)
{
    protected override void ClearLog() => Fixture.TestSqlLoggerFactory.Clear();
}
