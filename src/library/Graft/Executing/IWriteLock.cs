using Graft.Consensus;

namespace Graft;

/// <summary>Gives a state machine on any node access to the leader's write lock. Thread-safe.</summary>
internal interface IWriteLock
{
    /// <summary>The node's monotonic clock.</summary>
    Instant Now { get; }

    /// <summary>Whether this node is the leader, as far as it knows.</summary>
    bool IsLeader { get; }

    /// <summary>The state of the lock on this node. Only a leader has a holder or waiters.</summary>
    WriteLockStatus Status { get; }

    /// <summary>
    /// Waits for the lock, across leader changes. Unless <see cref="LockRequest.IsBehind"/> is set, this node's
    /// committed state then includes every write that was admitted before the grant.
    /// </summary>
    /// <param name="token">The token that the transaction's commit command will carry.</param>
    /// <param name="limit">How long an idle holder may keep others waiting.</param>
    /// <param name="idle">Returns how long the transaction has been waiting for its client. Thread-safe.</param>
    /// <param name="isServed">The value of <see cref="LockRequest.IsServed"/>.</param>
    /// <param name="busyAt">The value of <see cref="LockRequest.BusyAt"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Null if the leader refused the request because the busy timeout had passed.</returns>
    /// <exception cref="GraftException">The group has no leader, or this node can't follow the log.</exception>
    Task<LockRequest?> AcquireAsync(
        ulong token,
        TimeSpan limit,
        Func<TimeSpan> idle,
        bool isServed,
        Instant busyAt,
        CancellationToken cancellationToken
    );

    /// <summary>Stops delaying the writes admitted before the grant, and waits until they are applied.</summary>
    /// <returns>False if the lock was lost first.</returns>
    Task<bool> WaitForEarlierWritesAsync(LockRequest holder);

    /// <summary>Waits until this node's committed state includes the writes admitted before the grant.</summary>
    /// <returns>False if the lock was lost first.</returns>
    Task<bool> CatchUpAsync(LockRequest holder);

    /// <summary>Reports a holder's idle time to the leader, and updates its state from the response.</summary>
    Task RenewAsync(LockRequest holder);

    /// <summary>Releases the lock, unless the request has already ended.</summary>
    void Release(LockRequest request);
}
