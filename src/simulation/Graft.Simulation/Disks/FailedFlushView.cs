namespace Graft.Simulation.Disks;

/// <summary>Determines the result of reading data that a failed flush discarded (Rebello et al., ATC'20).</summary>
internal enum FailedFlushView
{
    /// <summary>
    /// Reads return the new data although it isn't durable, as on ext4 and XFS. Only a crash or cache eviction reveals
    /// the loss.
    /// </summary>
    Kept,

    /// <summary>Reads return the durable data, as on btrfs.</summary>
    Reverted,
}
