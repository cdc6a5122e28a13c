using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The drivers' connections that have an open transaction. A connection without a socket is parked here between its
/// requests. Thread-safe.
/// </summary>
internal sealed class DriverTransactions(TimeProvider time) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, (DriverConnection Connection, Parking? Parking)> _open = [];
    private bool _isClosed;

    internal bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _open.Count == 0;
            }
        }
    }

    internal void Add(ulong id, DriverConnection connection)
    {
        lock (_gate)
        {
            _open.Add(id, (connection, null));
        }
    }

    internal void Remove(ulong id)
    {
        lock (_gate)
        {
            _open.Remove(id);
        }
    }

    /// <summary>Keeps a connection for the next request of its transaction. Closes any other connection.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="slots">The quota that a parked connection counts against.</param>
    internal async ValueTask ParkAsync(DriverConnection connection, MemoryBudget slots)
    {
        TransactionToken token = connection.Token;
        lock (_gate)
        {
            if (token.IsOpen && !_isClosed && !connection.Aborted.IsCancellationRequested)
            {
                slots.Charge(connection.Client.Share, 1);
                ITimer idle = time.CreateTimer(
                    _ => Expire(token, connection.Client.Caller),
                    null,
                    DriverSettings.IdleMax,
                    Timeout.InfiniteTimeSpan
                );
                _open[token.Id] = (connection, new Parking(idle, slots, connection.Client.Share));
                return;
            }
        }

        await connection.DisposeAsync();
    }

    /// <summary>Takes the parked connection that expects a token. Returns null if the caller has none.</summary>
    internal DriverConnection? Take(TransactionToken token, Caller caller)
    {
        lock (_gate)
        {
            return Find_NeedsLock(token, caller) is { } found && found.Token == token && Unpark_NeedsLock(token.Id)
                ? found
                : null;
        }
    }

    /// <summary>Rolls back a transaction whose client has given up on it, so that it releases the write lock.</summary>
    internal async ValueTask AbortAsync(TransactionToken token, Caller caller)
    {
        DriverConnection? connection;
        bool wasParked;
        lock (_gate)
        {
            connection = Find_NeedsLock(token, caller);
            wasParked = connection is not null && Unpark_NeedsLock(token.Id);
        }

        // The owner of a connection that isn't parked closes it.
        connection?.Abort();
        await (wasParked ? connection!.DisposeAsync() : default);
    }

    /// <summary>Rolls back all transactions.</summary>
    public async ValueTask DisposeAsync()
    {
        (DriverConnection Connection, bool WasParked)[] all;
        lock (_gate)
        {
            _isClosed = true;
            all = [.. _open.ToArray().Select(each => (each.Value.Connection, Unpark_NeedsLock(each.Key)))];
        }

        foreach ((DriverConnection connection, bool wasParked) in all)
        {
            connection.Abort();
            await (wasParked ? connection.DisposeAsync() : default);
        }
    }

    // No caller could act on a failed rollback.
    private void Expire(TransactionToken token, Caller caller) => _ = Take(token, caller)?.DisposeAsync().AsTask();

    private DriverConnection? Find_NeedsLock(TransactionToken token, Caller caller) =>
        _open.GetValueOrDefault(token.Id).Connection is { } found && found.Client.Caller.IsSameAs(caller)
            ? found
            : null;

    private bool Unpark_NeedsLock(ulong id)
    {
        (DriverConnection connection, Parking? parking) = _open[id];
        _open[id] = (connection, null);
        parking?.Idle.Dispose();
        parking?.Slots.Release(parking.Owner, 1);
        return parking is not null;
    }

    private sealed record Parking(ITimer Idle, MemoryBudget Slots, string Owner);
}
