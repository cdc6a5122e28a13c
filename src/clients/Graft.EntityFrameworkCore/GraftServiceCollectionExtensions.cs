using System.ComponentModel;
using Graft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the provider's services.</summary>
public static class GraftServiceCollectionExtensions
{
    /// <summary>Registers a context that uses a Graft cluster.</summary>
    /// <typeparam name="TContext">The context type.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="connectionString">The connection string, such as <c>Host=a:8080,b:8080,c:8080</c>.</param>
    /// <param name="graftOptionsAction">Configures provider-specific options.</param>
    /// <param name="optionsAction">Configures the context's other options.</param>
    public static IServiceCollection AddGraft<TContext>(
        this IServiceCollection services,
        string? connectionString,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null,
        Action<DbContextOptionsBuilder>? optionsAction = null
    )
        where TContext : DbContext =>
        services.AddDbContext<TContext>(
            (_, options) =>
            {
                optionsAction?.Invoke(options);
                options.UseGraft(connectionString, graftOptionsAction);
            }
        );

    /// <summary>
    /// Registers the provider's services in Entity Framework's internal service container. Needed only with
    /// <see cref="DbContextOptionsBuilder.UseInternalServiceProvider"/>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddEntityFrameworkGraft(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        new EntityFrameworkRelationalServicesBuilder(services)
            .TryAdd<IDatabaseProvider, DatabaseProvider<GraftOptionsExtension>>()
            .TryAdd<IRelationalConnection, GraftRelationalConnection>()
            .TryAdd<IRelationalDatabaseCreator, GraftDatabaseCreator>()
            .TryAdd<IModificationCommandBatchFactory, GraftBatchFactory>()
            .TryAdd<IBatchExecutor, GraftBatchExecutor>()
            .TryAdd<IMigrationsSqlGenerator, GraftMigrationsSqlGenerator>()
            .TryAdd<IMigrationCommandExecutor, GraftMigrationCommandExecutor>()
            .TryAdd<IHistoryRepository, GraftHistoryRepository>()
            .TryAdd<IQueryTranslationPreprocessorFactory, GraftQueryPreprocessorFactory>();

        // Types, LINQ translation and conventions all come from the SQLite provider. Remove SQLite's IDatabaseProvider
        // registration, because a context can have only one provider.
        ServiceDescriptor[] before = [.. services];
        services.AddEntityFrameworkSqlite();
        foreach (ServiceDescriptor added in services.Except(before).ToArray())
        {
            if (added.ServiceType == typeof(IDatabaseProvider))
            {
                services.Remove(added);
            }
        }

        return services;
    }
}
