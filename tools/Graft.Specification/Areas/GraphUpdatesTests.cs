namespace Graft.Specification;

public abstract class GraphUpdatesTests<TSetup>(TSetup setup) : GraphUpdatesTestBase<TSetup>(setup)
    where TSetup : GraphUpdatesTests<TSetup>.SetupBase, new()
{
    protected override IQueryable<Root> ModifyQueryRoot(IQueryable<Root> query) => query.AsSplitQuery();

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public abstract class SetupBase(ChangeTrackingStrategy strategy) : GraphUpdatesFixtureBase
    {
        public override bool AutoDetectChanges => strategy == ChangeTrackingStrategy.Snapshot;

        protected override string StoreName => $"GraphUpdates{strategy}";

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override PoolableDbContext CreateContext()
        {
            PoolableDbContext context = base.CreateContext();
            context.ChangeTracker.AutoDetectChangesEnabled = AutoDetectChanges;
            return context;
        }

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            modelBuilder.HasChangeTrackingStrategy(strategy);
            base.OnModelCreating(modelBuilder, context);

            // SQLite can't generate part of a composite key, which owned collections use by default.
            modelBuilder
                .Entity<OwnerRoot>()
                .OwnsMany(
                    root => root.OptionalChildren,
                    child =>
                    {
                        child.HasKey("Id");
                        child.OwnsMany(owner => owner.Children).HasKey("Id");
                    }
                );
            modelBuilder
                .Entity<OwnerRoot>()
                .OwnsMany(
                    root => root.RequiredChildren,
                    child =>
                    {
                        child.HasKey("Id");
                        child.OwnsMany(owner => owner.Children).HasKey("Id");
                    }
                );
            modelBuilder.Entity<AccessState>().Property(state => state.AccessStateId).ValueGeneratedNever();
            modelBuilder.Entity<AccessState>().HasData(new AccessState { AccessStateId = 1 });
            modelBuilder.Entity<Cruiser>().Property(cruiser => cruiser.IdUserState).HasDefaultValue(1);
            modelBuilder
                .Entity<Cruiser>()
                .HasOne(cruiser => cruiser.UserState)
                .WithMany(state => state.Users)
                .HasForeignKey(cruiser => cruiser.IdUserState);
            modelBuilder
                .Entity<AccessStateWithSentinel>()
                .Property(state => state.AccessStateWithSentinelId)
                .ValueGeneratedNever();
            modelBuilder
                .Entity<AccessStateWithSentinel>()
                .HasData(new AccessStateWithSentinel { AccessStateWithSentinelId = 1 });
            modelBuilder
                .Entity<CruiserWithSentinel>()
                .Property(cruiser => cruiser.IdUserState)
                .HasDefaultValue(1)
                .HasSentinel(667);
            modelBuilder
                .Entity<CruiserWithSentinel>()
                .HasOne(cruiser => cruiser.UserState)
                .WithMany(state => state.Users)
                .HasForeignKey(cruiser => cruiser.IdUserState);
            modelBuilder.Entity<SomethingOfCategoryA>().Property<int>("CategoryId").HasDefaultValue(1);
            modelBuilder.Entity<SomethingOfCategoryB>().Property(thing => thing.CategoryId).HasDefaultValue(2);
            modelBuilder
                .Entity<CompositeKeyWith<int>>()
                .Property(key => key.PrimaryGroup)
                .HasDefaultValue(1)
                .HasSentinel(1);
            modelBuilder.Entity<CompositeKeyWith<bool>>().Property(key => key.PrimaryGroup).HasDefaultValue(true);
            modelBuilder.Entity<CompositeKeyWith<bool?>>().Property(key => key.PrimaryGroup).HasDefaultValue(true);
        }
    }
}

public class GraphUpdatesSnapshotTests(GraphUpdatesSnapshotTests.Setup setup)
    : GraphUpdatesTests<GraphUpdatesSnapshotTests.Setup>(setup)
{
    public class Setup() : SetupBase(ChangeTrackingStrategy.Snapshot);
}

public class GraphUpdatesChangedTests(GraphUpdatesChangedTests.Setup setup)
    : GraphUpdatesTests<GraphUpdatesChangedTests.Setup>(setup)
{
    public class Setup() : SetupBase(ChangeTrackingStrategy.ChangedNotifications);
}

public class GraphUpdatesChangingTests(GraphUpdatesChangingTests.Setup setup)
    : GraphUpdatesTests<GraphUpdatesChangingTests.Setup>(setup)
{
    public class Setup() : SetupBase(ChangeTrackingStrategy.ChangingAndChangedNotifications);
}

public class GraphUpdatesOriginalValuesTests(GraphUpdatesOriginalValuesTests.Setup setup)
    : GraphUpdatesTests<GraphUpdatesOriginalValuesTests.Setup>(setup)
{
    public class Setup() : SetupBase(ChangeTrackingStrategy.ChangingAndChangedNotificationsWithOriginalValues);
}

public abstract class ProxyGraphUpdatesTests<TSetup>(TSetup setup) : ProxyGraphUpdatesTestBase<TSetup>(setup)
    where TSetup : ProxyGraphUpdatesTests<TSetup>.SetupBase, new()
{
    protected override bool DoesLazyLoading => Fixture.IsLazy;

    protected override bool DoesChangeTracking => Fixture.IsTracking;

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public abstract class SetupBase(bool isLazy, bool isTracking) : ProxyGraphUpdatesFixtureBase
    {
        internal bool IsLazy => isLazy;

        internal bool IsTracking => isTracking;

        protected override string StoreName => $"ProxyGraphUpdates{isLazy}{isTracking}";

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder.UseLazyLoadingProxies(isLazy).UseChangeTrackingProxies(isTracking));

        protected override IServiceCollection AddServices(IServiceCollection serviceCollection) =>
            base.AddServices(serviceCollection.AddEntityFrameworkProxies());
    }
}

public class ProxyGraphUpdatesLazyTests(ProxyGraphUpdatesLazyTests.Setup setup)
    : ProxyGraphUpdatesTests<ProxyGraphUpdatesLazyTests.Setup>(setup)
{
    public class Setup() : SetupBase(isLazy: true, isTracking: false);
}

public class ProxyGraphUpdatesTrackingTests(ProxyGraphUpdatesTrackingTests.Setup setup)
    : ProxyGraphUpdatesTests<ProxyGraphUpdatesTrackingTests.Setup>(setup)
{
    public class Setup() : SetupBase(isLazy: false, isTracking: true);
}

public class ProxyGraphUpdatesLazyTrackingTests(ProxyGraphUpdatesLazyTrackingTests.Setup setup)
    : ProxyGraphUpdatesTests<ProxyGraphUpdatesLazyTrackingTests.Setup>(setup)
{
    public class Setup() : SetupBase(isLazy: true, isTracking: true);
}
