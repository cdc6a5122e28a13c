namespace Graft;

/// <summary>
/// An <see cref="IExecutingStateMachine"/> whose transactions can take the leader's write lock
/// (docs/internals/write-lock.md).
/// </summary>
internal interface ILockingStateMachine
{
    /// <summary>Whether many optimistic transactions on this node are about to commit. Thread-safe.</summary>
    bool ExpectsCommits { get; }

    TransactionDrain Drain { get; }

    /// <summary>Called once by the node that drives this state machine, before the state is opened.</summary>
    void AttachLock(IWriteLock writeLock);

    /// <summary>Classifies a command for the lock. Accepts any bytes, and is called from any thread.</summary>
    LockUse LockUseOf(ReadOnlyMemory<byte> command);

    /// <summary>Classifies a query. Accepts any bytes, and is called from any thread.</summary>
    QueryUse UseOf(ReadOnlyMemory<byte> query);

    /// <summary>Expands a commit by reference. Accepts any bytes, and is called from any thread.</summary>
    /// <returns>Null unless the command refers to one of its sender's transactions on this node.</returns>
    ValueTask<ExpandedCommit>? Expand(ReadOnlyMemory<byte> command);

    /// <summary>
    /// Keeps a command that exceeds the size limit for this node's executor. Accepts any bytes, and is called from any
    /// thread.
    /// </summary>
    /// <returns>Null unless the command is a commit that can be executed in this way.</returns>
    HeldCommand? Hold(ReadOnlyMemory<byte> command);

    /// <summary>
    /// Called instead of <see cref="IStateMachine.QueryAsync"/>. A query that waits for the lock must give up before
    /// the deadline, so that its client learns that nothing happened. A query may pin its state at any time, and must
    /// record that state's index in the context.
    /// </summary>
    ValueTask<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query,
        QueryContext context,
        CancellationToken cancellationToken
    );
}
