namespace Graft.Coordination;

/// <summary>Distributed locks and semaphores, shared by all processes that use the same cluster. Thread-safe.</summary>
/// <remarks>
/// <para>
/// <b>Guarantees.</b> One process at a time holds a lock, and waiters acquire it in request order. A dead process
/// blocks others for <see cref="GraftLockOptions.Lease"/> plus up to 10%. A holder whose lease expires is notified
/// through <see cref="GraftLock.Lost"/> before another process can acquire the lock.
/// </para>
/// <para>
/// <b>Limits of any distributed lock.</b> A paused process is not notified in time, and its requests may arrive late.
/// So have the protected resource check <see cref="GraftLock.Fence"/>.
/// </para>
/// <para>
/// <b>Names</b> must have 1 to 256 characters and are compared ordinally. Locks are not reentrant: a holder that
/// requests the same lock again waits for itself. Up to 10,000 requests may wait for one lock; further ones get an
/// <see cref="OverloadedException"/>.
/// </para>
/// <para>
/// A waiting process whose lease expires loses its position in the queue, and requests the lock again automatically.
/// </para>
/// </remarks>
public interface IGraftLocks
{
    /// <summary>Acquires a lock, waiting indefinitely, even while the cluster is unreachable.</summary>
    /// <param name="name">The lock's name.</param>
    /// <param name="cancellation">Cancels the wait. A lock that was granted in the meantime is released.</param>
    /// <returns>The lock, which is held until disposed.</returns>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    /// <exception cref="RejectedException">
    /// The cluster rejected the request for a non-transient reason, such as missing credentials, or has reached a limit
    /// on waiters or requests (<see cref="OverloadedException"/>).
    /// </exception>
    Task<GraftLock> AcquireAsync(string name, CancellationToken cancellation = default);

    /// <summary>Acquires a lock if it is free or becomes free in time.</summary>
    /// <param name="name">The lock's name.</param>
    /// <param name="wait">How long to wait while the lock is held by others. Zero means no waiting.</param>
    /// <param name="cancellation">Cancels the wait. A lock that was granted in the meantime is released.</param>
    /// <returns>The lock, which is held until disposed, or null if another holder has the lock.</returns>
    /// <exception cref="GraftException">
    /// The cluster didn't respond in time, or rejected the request. The lock was not acquired.
    /// </exception>
    /// <inheritdoc cref="AcquireAsync" path="/exception"/>
    Task<GraftLock?> TryAcquireAsync(string name, TimeSpan wait = default, CancellationToken cancellation = default);

    /// <summary>Acquires a semaphore slot, waiting as <see cref="AcquireAsync"/> does for a lock.</summary>
    /// <param name="name">The semaphore's name. A semaphore is independent of a lock with the same name.</param>
    /// <param name="places">
    /// The number of slots, from 1 to 10,000. All callers should pass the same value. If the values differ, a caller
    /// gets a slot only while the number of taken slots is below that caller's value.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The slot. No other holder has the same <see cref="GraftLock.Place"/> at the same time.</returns>
    /// <inheritdoc cref="AcquireAsync" path="/exception"/>
    Task<GraftLock> AcquirePlaceAsync(string name, int places, CancellationToken cancellation = default);

    /// <summary>Acquires a semaphore slot if one is free or becomes free in time.</summary>
    /// <param name="name">The semaphore's name.</param>
    /// <param name="places">The number of slots.</param>
    /// <param name="wait">How long to wait while all slots are taken. Zero means no waiting.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The slot, or null if all are taken.</returns>
    /// <inheritdoc cref="TryAcquireAsync" path="/exception"/>
    Task<GraftLock?> TryAcquirePlaceAsync(
        string name,
        int places,
        TimeSpan wait = default,
        CancellationToken cancellation = default
    );

    /// <summary>
    /// Lists the locks and semaphores that have holders or waiters, sorted by name, with locks first.
    /// </summary>
    /// <param name="prefix">Only names that start with this prefix are listed.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="GraftException">The cluster didn't respond in time.</exception>
    Task<IReadOnlyList<LockInfo>> ListAsync(string prefix = "", CancellationToken cancellation = default);
}
