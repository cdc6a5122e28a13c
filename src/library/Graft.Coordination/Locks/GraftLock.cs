namespace Graft.Coordination;

/// <summary>A distributed lock or semaphore slot that this process holds until the object is disposed.</summary>
/// <remarks>
/// <para>
/// Cancel the protected work with <see cref="Lost"/>, which fires when the cluster hasn't acknowledged a renewal for a
/// whole lease. The process measures the lease on a monotonic clock, including suspended time, from when the last
/// acknowledged renewal was <em>sent</em>. The cluster waits 5% longer, from when that renewal was <em>received</em>.
/// The token is therefore canceled before another process can acquire the lock, unless this process or the machine is
/// paused. In that case the token is canceled within a second of resuming, and <see cref="IsHeld"/> is false
/// immediately.
/// </para>
/// <para>
/// To be safe during pauses, send <see cref="Fence"/> with every change, and have the data store check the token.
/// </para>
/// </remarks>
public sealed class GraftLock : IAsyncDisposable
{
    private readonly LockClaim? _claim;
    private int _isReleased;

    /// <summary>Creates a lock that is not backed by a cluster, for testing applications that use locks.</summary>
    /// <param name="name">The lock's name.</param>
    /// <param name="fence">The fencing token.</param>
    /// <param name="place">The semaphore slot.</param>
    /// <param name="lost">Cancelled when the lock is lost.</param>
    public GraftLock(string name, FencingNumber fence, int place = 0, CancellationToken lost = default) =>
        (Name, Fence, Place, Lost) = (name, fence, place, lost);

    internal GraftLock(LockClaim claim, in LockResponse held)
        : this(claim.Key.Name, new FencingNumber(held.Fence), held.Place, claim.Lost.Token) => _claim = claim;

    /// <summary>The name of the lock or semaphore.</summary>
    public string Name { get; }

    /// <summary>
    /// The fencing token, which is higher than that of every previous holder. For a semaphore, this applies to holders
    /// of the same <see cref="Place"/>.
    /// </summary>
    public FencingNumber Fence { get; }

    /// <summary>The zero-based slot of the semaphore. Always 0 for a lock.</summary>
    public int Place { get; }

    /// <summary>
    /// Canceled when the lock is lost, but not on a normal release. Callbacks run on a dedicated thread.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>
    /// Whether the lock is still held and the lease has not expired. After a pause, this turns false before
    /// <see cref="Lost"/> is canceled. The lease may still expire right after you read this property.
    /// </summary>
    public bool IsHeld =>
        Volatile.Read(ref _isReleased) == 0 && !Lost.IsCancellationRequested && _claim?.Session.IsAlive != false;

    /// <summary>Releases the lock to the next waiter. Later calls do nothing.</summary>
    /// <remarks>
    /// Never throws. If the cluster doesn't respond within a second, this method returns, and retries continue in the
    /// background until the lock is released or its lease expires.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        if (Interlocked.Exchange(ref _isReleased, 1) == 0 && _claim is not null)
        {
            await _claim.Session.ReleaseAsync(_claim);
        }
    }
}
