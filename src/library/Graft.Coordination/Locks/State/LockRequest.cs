namespace Graft.Coordination;

/// <summary>
/// A waiting or granted request for a lock or semaphore slot. Immutable: a grant replaces the instance.
/// </summary>
/// <param name="Owner">The session of the requesting process.</param>
/// <param name="Ticket">The number that the process assigned to the request.</param>
/// <param name="Key">The requested lock or semaphore.</param>
/// <param name="Places">The request is granted while fewer than this many slots are taken. 1 for a lock.</param>
/// <param name="Asked">The fencing token of the requesting command, which determines the queue order.</param>
/// <param name="Fence">The fencing token once granted; zero while waiting.</param>
/// <param name="Place">The zero-based slot.</param>
/// <param name="Since">When the request was granted or queued, in ticks of log time.</param>
internal sealed record LockRequest(
    ulong Owner,
    ulong Ticket,
    LockKey Key,
    int Places,
    long Asked,
    long Fence,
    int Place,
    long Since
)
{
    internal bool IsHeld => Fence != 0;
}
