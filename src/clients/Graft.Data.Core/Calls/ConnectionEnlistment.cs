using System.Transactions;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Tracks the <see cref="Transaction"/> in which a connection is enlisted.</summary>
internal sealed class ConnectionEnlistment
{
    private Transaction? _transaction;
    private EnlistedTransaction? _shared;

    // The last transaction that this connection was the first to join. It uses the connection's state until it ends.
    private EnlistedTransaction? _started;

    /// <summary>
    /// The transaction that receives the connection's commands, if any. A failed one keeps rejecting them until the
    /// application disposes it. Otherwise the rest of a scope that has timed out would commit command by command.
    /// </summary>
    internal EnlistedTransaction? Current
    {
        get
        {
            if (
                _shared is { Status: not TransactionStatus.Active and var status }
                && (status == TransactionStatus.Committed || IsDisposed(_transaction!))
            )
            {
                Clear();
            }

            return _shared;
        }
    }

    /// <summary>Creates the session of a connection that is opening, without changing a transaction's state.</summary>
    internal Session CreateSession(Cluster cluster, ConnectionMemory memory, Transaction? ambient)
    {
        if (_started is not { Status: TransactionStatus.Active } || _started.Session.Memory != memory)
        {
            return new Session(cluster, memory);
        }

        return _started.Transaction == ambient
            ? _started.Session.CreateSibling(cluster)
            : new Session(cluster, new ConnectionMemory());
    }

    /// <summary>Enlists in a transaction. Null only detaches from a transaction that has ended.</summary>
    internal void Enlist(Transaction? transaction, Session session, TimeSpan commitTimeout)
    {
        if (transaction == _transaction)
        {
            return;
        }

        if (_shared is { Status: TransactionStatus.Active } || (transaction is not null && session.IsInTransaction))
        {
            throw new InvalidOperationException(
                "The connection already has an active transaction. End that transaction, or use another connection."
            );
        }

        _shared = transaction is null ? null : EnlistedTransaction.Join(transaction, session, commitTimeout);
        _transaction = transaction;
        _started = _shared?.Session.Memory == session.Memory ? _shared : _started;
    }

    /// <summary>Detaches the connection. The transaction continues.</summary>
    internal void Clear() => (_transaction, _shared) = (null, null);

    private static Transaction? CurrentOrNull()
    {
        try
        {
            return Transaction.Current;
        }
        catch (InvalidOperationException)
        {
            // The scope is complete, but not disposed yet.
            return null;
        }
    }

    // Transaction has no property for this. A disposed clone doesn't count while the original is still ambient.
    private static bool IsDisposed(Transaction transaction)
    {
        try
        {
            _ = transaction.IsolationLevel;
            return false;
        }
        catch (ObjectDisposedException)
        {
            return transaction != CurrentOrNull();
        }
    }
}
