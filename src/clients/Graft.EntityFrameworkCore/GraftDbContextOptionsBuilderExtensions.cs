using System.Data.Common;
using Graft.EntityFrameworkCore;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Extension methods that configure a context to use a Graft cluster.</summary>
public static class GraftDbContextOptionsBuilderExtensions
{
    /// <summary>
    /// Configures the context to use Graft, with the <see cref="DbDataSource"/> registered in the application's
    /// services or a connection string that is set later.
    /// </summary>
    /// <param name="optionsBuilder">The context's options builder.</param>
    /// <param name="graftOptionsAction">Configures provider-specific options.</param>
    public static DbContextOptionsBuilder UseGraft(
        this DbContextOptionsBuilder optionsBuilder,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    ) => Use(optionsBuilder, static options => options, graftOptionsAction);

    /// <summary>Configures the context to connect to a Graft cluster with a connection string.</summary>
    /// <param name="optionsBuilder">The context's options builder.</param>
    /// <param name="connectionString">The connection string, such as <c>Host=a:8080,b:8080,c:8080</c>.</param>
    /// <param name="graftOptionsAction">Configures provider-specific options.</param>
    public static DbContextOptionsBuilder UseGraft(
        this DbContextOptionsBuilder optionsBuilder,
        string? connectionString,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    ) =>
        Use(
            optionsBuilder,
            options => (GraftOptionsExtension)options.WithDataSource(null).WithConnectionString(connectionString),
            graftOptionsAction
        );

    /// <summary>Configures the context to use an existing connection to a Graft cluster.</summary>
    /// <param name="optionsBuilder">The context's options builder.</param>
    /// <param name="connection">A <c>GraftConnection</c>.</param>
    /// <param name="contextOwnsConnection">
    /// True if the context disposes the connection, false if the application does.
    /// </param>
    /// <param name="graftOptionsAction">Configures provider-specific options.</param>
    public static DbContextOptionsBuilder UseGraft(
        this DbContextOptionsBuilder optionsBuilder,
        DbConnection connection,
        bool contextOwnsConnection = false,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    )
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection is SqliteConnection)
        {
            throw new ArgumentException(
                "UseGraft does not support SqliteConnection, which opens a local file. "
                    + "Pass a GraftConnection or a connection string such as Host=a:8080,b:8080,c:8080.",
                nameof(connection)
            );
        }

        return Use(
            optionsBuilder,
            options =>
                (GraftOptionsExtension)options.WithDataSource(null).WithConnection(connection, contextOwnsConnection),
            graftOptionsAction
        );
    }

    /// <summary>Configures the context to get its connections from a Graft data source.</summary>
    /// <param name="optionsBuilder">The context's options builder.</param>
    /// <param name="dataSource">A <c>GraftDataSource</c>.</param>
    /// <param name="graftOptionsAction">Configures provider-specific options.</param>
    public static DbContextOptionsBuilder UseGraft(
        this DbContextOptionsBuilder optionsBuilder,
        DbDataSource dataSource,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    )
    {
        ArgumentNullException.ThrowIfNull(dataSource);
        return Use(optionsBuilder, options => options.WithDataSource(dataSource), graftOptionsAction);
    }

    /// <inheritdoc cref="UseGraft(DbContextOptionsBuilder, Action{GraftDbContextOptionsBuilder}?)"/>
    /// <typeparam name="TContext">The context type.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseGraft<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)UseGraft((DbContextOptionsBuilder)optionsBuilder, graftOptionsAction);

    /// <inheritdoc cref="UseGraft(DbContextOptionsBuilder, string?, Action{GraftDbContextOptionsBuilder}?)"/>
    /// <typeparam name="TContext">The context type.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseGraft<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        string? connectionString,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)
            UseGraft((DbContextOptionsBuilder)optionsBuilder, connectionString, graftOptionsAction);

    /// <summary>Configures the context to use an existing connection to a Graft cluster.</summary>
    /// <param name="optionsBuilder">The context's options builder.</param>
    /// <param name="connection">A <c>GraftConnection</c>.</param>
    /// <param name="contextOwnsConnection">
    /// True if the context disposes the connection, false if the application does.
    /// </param>
    /// <param name="graftOptionsAction">Configures provider-specific options.</param>
    /// <typeparam name="TContext">The context type.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseGraft<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        DbConnection connection,
        bool contextOwnsConnection = false,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)
            UseGraft((DbContextOptionsBuilder)optionsBuilder, connection, contextOwnsConnection, graftOptionsAction);

    /// <inheritdoc cref="UseGraft(DbContextOptionsBuilder, DbDataSource, Action{GraftDbContextOptionsBuilder}?)"/>
    /// <typeparam name="TContext">The context type.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseGraft<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        DbDataSource dataSource,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)
            UseGraft((DbContextOptionsBuilder)optionsBuilder, dataSource, graftOptionsAction);

    private static DbContextOptionsBuilder Use(
        DbContextOptionsBuilder builder,
        Func<GraftOptionsExtension, GraftOptionsExtension> change,
        Action<GraftDbContextOptionsBuilder>? graftOptionsAction
    )
    {
        var infrastructure = (IDbContextOptionsBuilderInfrastructure)builder;
        infrastructure.AddOrUpdateExtension(
            change(builder.Options.FindExtension<GraftOptionsExtension>() ?? new GraftOptionsExtension())
        );
        infrastructure.AddOrUpdateExtension(
            RelationalOptionsExtension.WithDefaultWarningConfiguration(
                builder.Options.FindExtension<CoreOptionsExtension>() ?? new CoreOptionsExtension()
            )
        );
        graftOptionsAction?.Invoke(new GraftDbContextOptionsBuilder(builder));
        return builder;
    }
}
