using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.Extensions.Logging;

namespace Graft.Specification;

public class MigrationsTests : MigrationsTestBase<MigrationsTests.Setup>
{
    public MigrationsTests(Setup setup)
        : base(setup) =>
        // Some tests inspect the logged SQL, which must not include that of other tests.
        Fixture.TestSqlLoggerFactory.Clear();

    protected override string NonDefaultCollation => "NOCASE";

    // SQLite has no schemas or comments. Column and key details that it doesn't report aren't parsed from the table's
    // SQL.
    protected override bool AssertSchemaNames => false;

    protected override bool AssertComments => false;

    protected override bool AssertComputedColumns => false;

    protected override bool AssertIndexFilters => false;

    protected override bool AssertConstraintNames => false;

    public override Task Add_required_primitve_collection_with_custom_default_value_sql_to_existing_table() =>
        Add_required_primitve_collection_with_custom_default_value_sql_to_existing_table_core("'[3, 2, 1]'");

    public override Task Add_required_primitive_collection_with_custom_default_value_sql_to_existing_table() =>
        Add_required_primitive_collection_with_custom_default_value_sql_to_existing_table_core("'[3, 2, 1]'");

    public class Setup : MigrationsFixtureBase
    {
        public override RelationalTestHelpers TestHelpers => Helpers.Instance;

        protected override string StoreName => "Migrations";

        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override IServiceCollection AddServices(IServiceCollection serviceCollection) =>
            base.AddServices(serviceCollection).AddScoped(static _ => Provider.CreateDatabaseModelFactory());
    }
}

public class MigrationsInfrastructureTests(MigrationsInfrastructureTests.Setup setup)
    : MigrationsInfrastructureTestBase<MigrationsInfrastructureTests.Setup>(setup)
{
    private const string OldModels = "There is no model that this provider has made with an old release.";

    [Fact(Skip = OldModels)]
    public override void Can_diff_against_2_2_model() { }

    [Fact(Skip = OldModels)]
    public override void Can_diff_against_3_0_ASP_NET_Identity_model() { }

    [Fact(Skip = OldModels)]
    public override void Can_diff_against_2_2_ASP_NET_Identity_model() { }

    [Fact(Skip = OldModels)]
    public override void Can_diff_against_2_1_ASP_NET_Identity_model() { }

    // The inherited test doesn't await BeginTransactionAsync, so it passes only where that completes synchronously.
    // Graft waits for the write lock. This version awaits the call, and also checks the rollback.
    public override async Task Can_apply_two_migrations_in_transaction_async()
    {
        await using MigrationsInfrastructureFixtureBase.MigrationsContext context = Fixture.CreateContext();
        DatabaseFacade database = context.Database;
        await database.EnsureDeletedAsync(TestContext.Current.CancellationToken);

        await using (await database.BeginTransactionAsync(TestContext.Current.CancellationToken))
        {
            await database.MigrateAsync("Migration1", TestContext.Current.CancellationToken);
            await database.MigrateAsync("Migration2", TestContext.Current.CancellationToken);
            Assert.Equal(
                database.GetMigrations().Take(2),
                await database.GetAppliedMigrationsAsync(TestContext.Current.CancellationToken),
                StringComparer.Ordinal
            );
        }

        Assert.Empty(await database.GetAppliedMigrationsAsync(TestContext.Current.CancellationToken));
        Assert.Contains(Fixture.TestSqlLoggerFactory.Log, static line =>
            line.Id == RelationalEventId.MigrationsUserTransactionWarning && line.Level == LogLevel.Warning
        );
    }

    protected override async Task ExecuteSqlAsync(string value)
    {
        await using DbConnection connection = Provider.Connect(Fixture.TestStore.ConnectionString);
        await connection.OpenAsync(TestContext.Current.CancellationToken);
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = value;
        await command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
    }

    public class Setup : MigrationsInfrastructureFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

/// <summary>Checks that the SQL for each operation matches that of Microsoft's provider.</summary>
public class MigrationsSqlGeneratorTests() : MigrationsSqlGeneratorTestBase(Helpers.Instance)
{
    protected override string GetGeometryCollectionStoreType() => "GEOMETRYCOLLECTION";

    protected override void Generate(
        Action<ModelBuilder> buildAction,
        MigrationOperation[] operation,
        MigrationsSqlGenerationOptions options
    )
    {
        base.Generate(buildAction, operation, options);
        using var microsofts = new DbContext(new DbContextOptionsBuilder().UseSqlite("Data Source=:memory:").Options);
        IModel model = null;
        if (buildAction is not null)
        {
            TestHelpers.TestModelBuilder builder = Helpers.Instance.CreateConventionBuilder();
            buildAction(builder);
            model = builder.FinalizeModel(designTime: true, skipValidation: true);
        }

        IReadOnlyList<MigrationCommand> commands = microsofts
            .GetService<IMigrationsSqlGenerator>()
            .Generate(operation, model, options);
        Assert.Equal(string.Join($"GO{EOL}{EOL}", commands.Select(static each => each.CommandText)), Sql);
    }
}
