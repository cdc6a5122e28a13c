namespace Graft.Specification;

public class StoreGeneratedTests(StoreGeneratedTests.Setup setup)
    : StoreGeneratedTestBase<StoreGeneratedTests.Setup>(setup)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Setup : StoreGeneratedFixtureBase
    {
        protected override string StoreName => "StoreGenerated";

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            builder
                .EnableSensitiveDataLogging()
                .ConfigureWarnings(warnings =>
                    warnings
                        .Default(WarningBehavior.Throw)
                        .Ignore(CoreEventId.SensitiveDataLoggingEnabledWarning)
                        .Ignore(RelationalEventId.BoolWithDefaultWarning)
                );

        // The tests expect these values.
        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            (string Name, string Value)[] gumball =
            [
                ("Identity", "Banana Joe"),
                ("IdentityReadOnlyBeforeSave", "Doughnut Sheriff"),
                ("IdentityReadOnlyAfterSave", "Anton"),
                ("Computed", "Alan"),
                ("ComputedReadOnlyBeforeSave", "Carmen"),
                ("ComputedReadOnlyAfterSave", "Tina Rex"),
            ];
            foreach ((string name, string value) in gumball)
            {
                modelBuilder.Entity<Gumball>().Property(name).HasDefaultValue(value);
                modelBuilder.Entity<Gumball>().Property($"Always{name}").HasDefaultValue(value);
            }

            foreach (string name in NamesOf(typeof(Anais)).Where(static name => name.StartsWith("On", default)))
            {
                modelBuilder.Entity<Anais>().Property(name).HasDefaultValue("Rabbit");
            }

            (string End, object Value)[] others =
            [
                ("TrueDefault", true),
                ("FalseDefault", false),
                ("NonZeroDefault", -1),
                ("ZeroDefault", 0),
            ];
            foreach (
                Type type in (Type[])
                    [typeof(WithNoBackingFields), typeof(WithNullableBackingFields), typeof(WithObjectBackingFields)]
            )
            {
                foreach (string name in NamesOf(type).Where(static name => name.EndsWith("Default", default)))
                {
                    object value = others.First(other => name.EndsWith(other.End, default)).Value;
                    modelBuilder.Entity(type).Property(name).HasDefaultValue(value);
                }
            }

            modelBuilder.Entity<NonStoreGenDependent>().Property(entity => entity.HasTemp).HasDefaultValue(777);
            base.OnModelCreating(modelBuilder, context);
        }

        private static IEnumerable<string> NamesOf(Type type) =>
            type.GetProperties().Select(static property => property.Name);
    }
}
