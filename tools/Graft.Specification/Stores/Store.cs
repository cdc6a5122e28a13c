namespace Graft.Specification;

/// <summary>A test database in the form that Entity Framework's test classes require.</summary>
internal sealed class Store(string name, bool shared)
    : RelationalTestStore(name, shared, Provider.Connect(shared ? Databases.Take(name) : Databases.Take()))
{
    // SQLite's own way to empty a database: https://sqlite.org/c3ref/c_dbconfig_defensive.html
    private const string Reset =
        "PRAGMA writable_schema=1; DELETE FROM sqlite_master; PRAGMA writable_schema=RESET; VACUUM;";

    public override DbContextOptionsBuilder AddProviderOptions(DbContextOptionsBuilder builder) =>
        Configure(UseConnectionString ? builder.UseProvider(ConnectionString) : builder.UseProvider(Connection));

    /// <summary>Applies the options that all contexts with shared services must have in common.</summary>
    internal static DbContextOptionsBuilder Configure(DbContextOptionsBuilder builder) =>
        builder
            .Set(static options =>
                options.WithCommandTimeout(30).WithUseQuerySplittingBehavior(QuerySplittingBehavior.SingleQuery)
            )
            .ConfigureWarnings(static warnings =>
                warnings.Ignore(
                    CoreEventId.AccidentalScalarCollection,
                    SqliteEventId.CompositeKeyWithValueGeneration,
                    SqliteEventId.SchemaConfiguredWarning
                )
            );

    public override async Task CleanAsync(DbContext context, bool createTables = true)
    {
        await EmptyAsync(context);
        if (createTables)
        {
            await context.Database.EnsureCreatedAsync(TestContext.Current.CancellationToken);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (!Shared)
        {
            Databases.GiveBack(ConnectionString);
        }
    }

    protected override async Task InitializeAsync(
        Func<DbContext> createContext,
        Func<DbContext, Task> seed,
        Func<DbContext, Task> clean
    )
    {
        await using DbContext context = createContext();
        await CleanAsync(context);
        if (seed is not null)
        {
            await seed(context);
        }
    }

    private static async Task EmptyAsync(DbContext context)
    {
        if (Provider.IsMicrosofts)
        {
            await context.Database.ExecuteSqlRawAsync(Reset, TestContext.Current.CancellationToken);
        }
        else
        {
            await context.Database.EnsureDeletedAsync(TestContext.Current.CancellationToken);
        }
    }
}
