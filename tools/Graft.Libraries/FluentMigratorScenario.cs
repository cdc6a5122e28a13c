using System.Data.Common;
using FluentMigrator;
using FluentMigrator.Runner;
using FluentMigrator.Runner.Processors.SQLite;
using Graft.Data;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.Libraries;

/// <summary>Applies a migration and reverts it.</summary>
public static class FluentMigratorScenario
{
    internal static string Run(string connectionString)
    {
        var services = new ServiceCollection();
        services
            .AddFluentMigratorCore()
            .ConfigureRunner(runner => runner.AddSQLite().WithGlobalConnectionString(connectionString))
            .AddScoped<SQLiteDbFactory, GraftDbFactory>();

        services.ConfigureRunner(runner => runner.ScanIn(typeof(AddUsers).Assembly).For.Migrations());
        using ServiceProvider provider = services.BuildServiceProvider();
        IMigrationRunner migrations = provider.GetRequiredService<IMigrationRunner>();
        migrations.MigrateUp();
        bool exists = migrations.Processor.ColumnExists(null, "users", "name");
        migrations.MigrateDown(0);
        return $"after up {exists}; after down {migrations.Processor.TableExists(null, "users")}";
    }

    public sealed class GraftDbFactory(IServiceProvider services) : SQLiteDbFactory(services)
    {
        protected override DbProviderFactory CreateFactory() => GraftProviderFactory.Instance;
    }

    [Migration(1)]
    public sealed class AddUsers : AutoReversingMigration
    {
        public override void Up() =>
            Create.Table("users").WithColumn("id").AsInt64().PrimaryKey().Identity().WithColumn("name").AsString();
    }
}
