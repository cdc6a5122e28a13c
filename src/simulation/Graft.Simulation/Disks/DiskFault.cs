namespace Graft.Simulation.Disks;

/// <summary>The faults that can be injected into a disk call.</summary>
internal enum DiskFault
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>The call fails (EIO), and may have taken effect fully or in part. Applies to any call.</summary>
    /// <remarks>
    /// After a failed flush, each pending item is fully durable, partly durable or lost, and none is pending any
    /// longer, so the next flush succeeds. <see cref="FailedFlushView"/> determines which data reads return.
    /// </remarks>
    Fail,

    /// <summary>
    /// The call is denied (EACCES) and has no effect. Applies to any call except those on an open file.
    /// </summary>
    Deny,

    /// <summary>
    /// The disk has no space for this call. Applies to creating, locking, setting the length, writing and renaming.
    /// </summary>
    NoSpace,

    /// <summary>A read returns fewer bytes than are available.</summary>
    ShortRead,

    /// <summary>A read returns the durable content from before the last flush.</summary>
    StaleRead,

    /// <summary>Before a read, one bit in the requested range is permanently flipped.</summary>
    BitRot,

    /// <summary>Before a read, a sector in the requested range becomes unreadable until it is rewritten.</summary>
    LatentError,

    /// <summary>
    /// Before a read, a sector in the requested range is zeroed or reverts to its content before the last flush.
    /// </summary>
    LostSector,

    /// <summary>
    /// A write succeeds and is visible, but the data never becomes durable. Any length change does become durable.
    /// </summary>
    LostWrite,

    /// <summary>
    /// A write succeeds and is visible, but is stored at the wrong position, possibly in another file.
    /// </summary>
    MisdirectedWrite,

    /// <summary>A file or directory flush succeeds without making anything durable.</summary>
    LyingFlush,

    /// <summary>
    /// A write or flush stalls. <see cref="SimulatedDisk.WhileStalled"/> runs before the call has any effect, and the
    /// call then completes.
    /// </summary>
    Stall,
}
