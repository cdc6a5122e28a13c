namespace Graft;

/// <summary>Keeps a way out of a full disk for a group that replicates effects (docs/internals/effects.md).</summary>
/// <remarks>
/// Deleting data then consumes log space, which only a snapshot frees. The disk therefore counts as full while there is
/// still space for one snapshot, and for a reserve that deletions may use.
/// </remarks>
internal sealed class DiskReserve(IExecutingStateMachine machine, ApplyPipeline apply, Snapshotter snapshots)
{
    private const long ReserveMax = 256 << 20;

    /// <summary>Whether the free space is less than one snapshot and the reserve.</summary>
    internal bool IsReached => apply.ReplicatesEffects && machine.FreeBytes - CommittedBytes < Reserve;

    private long Reserve => Math.Min(ReserveMax, machine.DiskBytes / 10);

    // The amount of log that is worth a snapshot, and that a single small write may use.
    private long Portion => Reserve / 16;

    // The free space that the next snapshot and the state's pending growth will take.
    private long CommittedBytes => SnapshotBytes + machine.PendingBytes;

    private long SnapshotBytes => machine.StateBytes is > 0 and var bytes ? bytes : snapshots.NewestBytes;

    /// <summary>Takes a snapshot if half of the reserve is used, the snapshot fits, and it would free space.</summary>
    internal void ConsiderSnapshot()
    {
        if (
            apply.ReplicatesEffects
            && !apply.IsStaging
            && apply.BytesSinceSnapshot > Portion
            && machine.FreeBytes - CommittedBytes < Reserve / 2
            && machine.FreeBytes >= SnapshotBytes
        )
        {
            snapshots.Begin();
        }
    }

    /// <summary>Checks that the log and the state have space for the effects of an execution.</summary>
    /// <returns>The rejection, or null if the effects may be appended.</returns>
    internal RejectedException? Validate(ExecutionJob job)
    {
        long needed = job.EffectsBytesMax + Math.Max(job.EffectsBytesMax, job.Execution.HeldBytes);
        long free = machine.FreeBytes;

        // Small effects may use the snapshot's space too. Otherwise nothing could be deleted while a snapshot is being
        // written, or after another program has filled the disk.
        long available = Math.Max(free - CommittedBytes, Math.Min(Portion, free / 2));
        return needed <= available
            ? null
            : new RejectedException(
                RejectReason.DiskFull,
                $"The command had no effect, because its changes need {needed} bytes of disk space on the leader, and "
                    + $"only {available} bytes are available. Free disk space, or make the changes in smaller "
                    + "portions. Deleting data also needs space."
            );
    }
}
