using System.Data.Common;
using Graft.Data;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.EntityFrameworkCore;

/// <summary>Creates and manages the context's connection.</summary>
internal sealed class GraftRelationalConnection(RelationalConnectionDependencies dependencies)
    : RelationalConnection(dependencies)
{
    // The factory that created the current connection.
    private Func<DbConnection>? _source;

    /// <summary>
    /// Creates a second connection to the same cluster, for work that must be independent of the context's transaction.
    /// </summary>
    internal DbConnection CreateSeparate() => (_source ?? FindSource())();

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() => (_source = FindSource())();

    // An explicitly set connection string takes precedence. If there is no source at all, an interceptor may still set
    // a connection string before the connection opens.
    private Func<DbConnection> FindSource()
    {
        string? connectionString = ConnectionString;
        DbDataSource? source = connectionString is not null
            ? null
            : Dependencies.ContextOptions.FindExtension<GraftOptionsExtension>()?.DataSource
                ?? Dependencies
                    .ContextOptions.FindExtension<CoreOptionsExtension>()
                    ?.ApplicationServiceProvider?.GetService<GraftDataSource>();
        return source is null ? () => new GraftConnection(connectionString) : source.CreateConnection;
    }
}
