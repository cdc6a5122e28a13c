using System.Data;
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

    /// <summary>Gets the current scope's transaction, or null if the connection string opts out.</summary>
    public override System.Transactions.Transaction? CurrentAmbientTransaction =>
        base.CurrentAmbientTransaction is { } ambient
        && new GraftConnectionStringBuilder(DbConnection.ConnectionString).Enlist
            ? ambient
            : null;

    /// <inheritdoc/>
    protected override bool SupportsAmbientTransactions => true;

    /// <summary>Returns the transaction of <c>System.Transactions</c> that a connection takes part in.</summary>
    internal static System.Transactions.Transaction? FindEnlisted(IRelationalConnection connection) =>
        connection is ITransactionEnlistmentManager manager
            ? manager.EnlistedTransaction ?? manager.CurrentAmbientTransaction
            : null;

    /// <summary>
    /// Creates a second connection to the same database, for work that is independent of the context's transaction.
    /// </summary>
    internal DbConnection CreateSeparate()
    {
        // SetConnectionString changes the existing connection, without a call to CreateDbConnection.
        string current = DbConnection.ConnectionString;
        DbConnection separate = (_source ?? FindSource())();
        if (separate.ConnectionString != current)
        {
            separate.ConnectionString = current;
        }

        return separate;
    }

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() => (_source = FindSource())();

    /// <inheritdoc/>
    protected override DbTransaction ConnectionBeginTransaction(IsolationLevel isolationLevel)
    {
        using var timeout = new LockTimeout(DbConnection as GraftConnection, CommandTimeout);
        return base.ConnectionBeginTransaction(isolationLevel);
    }

    /// <inheritdoc/>
    protected override async ValueTask<DbTransaction> ConnectionBeginTransactionAsync(
        IsolationLevel isolationLevel,
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        using var timeout = new LockTimeout(DbConnection as GraftConnection, CommandTimeout);
        return await base.ConnectionBeginTransactionAsync(isolationLevel, cancellationToken);
    }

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

    // Applies the context's command timeout while a transaction waits for the write lock.
    private readonly struct LockTimeout : IDisposable
    {
        private readonly GraftConnection? _connection;
        private readonly int _usual;

        internal LockTimeout(GraftConnection? connection, int? seconds)
        {
            if (connection is not null && seconds is { } timeout)
            {
                (_connection, _usual) = (connection, connection.DefaultTimeout);
                connection.DefaultTimeout = timeout;
            }
        }

        public void Dispose() => _connection?.DefaultTimeout = _usual;
    }
}
