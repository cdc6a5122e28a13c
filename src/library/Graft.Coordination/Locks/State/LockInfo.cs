using System.Collections.Immutable;

namespace Graft.Coordination;

/// <summary>A lock or semaphore that has holders or waiters.</summary>
/// <param name="Name">The name.</param>
/// <param name="IsSemaphore">True for a semaphore. Locks and semaphores have separate namespaces.</param>
/// <param name="Holders">The holders; at most 100 are listed for a semaphore.</param>
/// <param name="Waiting">The number of waiters.</param>
public sealed record LockInfo(string Name, bool IsSemaphore, ImmutableArray<LockHolder> Holders, int Waiting);

/// <summary>The holder of a lock or semaphore slot.</summary>
/// <param name="Name">The process's name, from <see cref="GraftLockOptions.Holder"/>.</param>
/// <param name="Fence">The holder's fencing token.</param>
/// <param name="Place">The zero-based slot of the semaphore. Always 0 for a lock.</param>
/// <param name="Since">When the lock or slot was acquired, by the clock of the leader at that time.</param>
public readonly record struct LockHolder(string Name, FencingNumber Fence, int Place, DateTimeOffset Since);
