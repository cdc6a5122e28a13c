using Graft.Data;
using Graft.EntityFrameworkCore;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Design;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Sqlite.Infrastructure.Internal;

namespace Graft.Specification;

/// <summary>Selects the provider under test: Graft's or, for comparison, Microsoft's SQLite provider.</summary>
internal static class Provider
{
    internal static bool IsMicrosofts { get; set; }

    internal static Assembly Assembly =>
        IsMicrosofts ? typeof(SqliteOptionsExtension).Assembly : typeof(GraftOptionsExtension).Assembly;

    /// <summary>A connection string that always fails to connect.</summary>
    internal static string BadConnectionString =>
        IsMicrosofts ? "Data Source=file:none.db?mode=wrong" : "Host=127.0.0.1:1;Default Timeout=1";

    internal static DbConnection Connect(string connectionString) =>
        IsMicrosofts ? new SqliteConnection(connectionString) : new GraftConnection(connectionString);

    internal static DbParameter Parameter(string name, object value) =>
        IsMicrosofts ? new SqliteParameter(name, value) : new GraftParameter(name, value);

    internal static IDatabaseModelFactory CreateDatabaseModelFactory()
    {
        IServiceCollection services = new ServiceCollection().AddEntityFrameworkDesignTimeServices();
        string name = Assembly.GetCustomAttribute<DesignTimeProviderServicesAttribute>().TypeName;
        ((IDesignTimeServices)Activator.CreateInstance(Assembly.GetType(name))).ConfigureDesignTimeServices(services);
        return services.BuildServiceProvider().GetRequiredService<IDatabaseModelFactory>();
    }

    internal static IServiceCollection AddProvider(this IServiceCollection services) =>
        IsMicrosofts ? services.AddEntityFrameworkSqlite() : services.AddEntityFrameworkGraft();

    internal static DbContextOptionsBuilder UseProvider(this DbContextOptionsBuilder options) =>
        IsMicrosofts ? options.UseSqlite() : options.UseGraft();

    internal static DbContextOptionsBuilder UseProvider(this DbContextOptionsBuilder options, string database) =>
        IsMicrosofts ? options.UseSqlite(database) : options.UseGraft(database);

    internal static DbContextOptionsBuilder UseProvider(this DbContextOptionsBuilder options, DbConnection database) =>
        IsMicrosofts ? options.UseSqlite(database) : options.UseGraft(database);

    /// <summary>Changes the relational options, which both providers share.</summary>
    internal static DbContextOptionsBuilder Set(
        this DbContextOptionsBuilder options,
        Func<RelationalOptionsExtension, RelationalOptionsExtension> change
    )
    {
        var infrastructure = (IDbContextOptionsBuilderInfrastructure)options;
        if (IsMicrosofts)
        {
            infrastructure.AddOrUpdateExtension(
                (SqliteOptionsExtension)change(
                    options.Options.FindExtension<SqliteOptionsExtension>() ?? new SqliteOptionsExtension()
                )
            );
        }
        else
        {
            infrastructure.AddOrUpdateExtension(
                (GraftOptionsExtension)change(
                    options.Options.FindExtension<GraftOptionsExtension>() ?? new GraftOptionsExtension()
                )
            );
        }

        return options;
    }
}
