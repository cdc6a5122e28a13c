using Graft.Consensus;

namespace Graft;

/// <summary>
/// An <see cref="IExecutingStateMachine"/> whose transactions can take the leader's write lock
/// (docs/internals/write-lock.md).
/// </summary>
internal interface ILockingStateMachine
{
    /// <summary>Called once by the node that drives this state machine, before the state is opened.</summary>
    void AttachLock(IWriteLock writeLock);

    /// <summary>Classifies a command for the lock. Accepts any bytes, and is called from any thread.</summary>
    LockUse LockUseOf(ReadOnlyMemory<byte> command);

    /// <summary>
    /// Called instead of <see cref="IStateMachine.QueryAsync"/>. A query that waits for the lock must give up before
    /// the deadline, so that its client learns that nothing happened.
    /// </summary>
    ValueTask<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query,
        Instant deadline,
        CancellationToken cancellationToken
    );
}
