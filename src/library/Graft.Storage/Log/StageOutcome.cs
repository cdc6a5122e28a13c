namespace Graft.Storage;

/// <summary>The result of staging a write.</summary>
public enum StageOutcome
{
    /// <summary>The whole write is in the batch.</summary>
    Staged,

    /// <summary>
    /// The batch is full. Write and flush the batch, then stage the same write again to continue where staging stopped.
    /// </summary>
    BatchFull,

    /// <summary>
    /// The disk has no space for another segment, and the write may not use the reserved space, which excludes
    /// commands. At most a prefix of the write's entries was staged. Stage the write again once space has been freed.
    /// </summary>
    NoSpace,
}
