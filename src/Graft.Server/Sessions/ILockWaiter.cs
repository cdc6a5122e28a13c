using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A transport with resources that a connection must not hold while it waits for the write lock.</summary>
internal interface ILockWaiter
{
    /// <summary>Begins a transaction that takes the write lock.</summary>
    ValueTask<SqlTransaction> BeginAsync(
        ISqlDatabase database,
        SqlTransactionOptions options,
        CancellationToken cancellationToken
    );
}
