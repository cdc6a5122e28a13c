using Graft.Consensus;

namespace Graft;

/// <summary>The state of a group's write lock on one node.</summary>
/// <param name="HolderNode">The node on which the holder is open; null if the lock is free.</param>
/// <param name="HeldFor">The time since the grant.</param>
/// <param name="Waiters">The number of transactions, on all nodes, that wait for the lock.</param>
/// <param name="HeldWrites">The number of ordinary writes that wait for the holder.</param>
/// <param name="Grants">The number of grants since this node started.</param>
/// <param name="Yields">The number of holders that lost the lock for keeping others waiting too long.</param>
internal readonly record struct WriteLockStatus(
    NodeId? HolderNode,
    TimeSpan HeldFor,
    int Waiters,
    int HeldWrites,
    long Grants,
    long Yields
)
{
    /// <summary>The holder's request. Its token must not be shown to clients.</summary>
    internal LockRequest? Holder { get; init; }
}
