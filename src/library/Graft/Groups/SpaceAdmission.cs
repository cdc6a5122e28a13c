using Graft.Consensus;

namespace Graft;

/// <summary>
/// Admits a write only if the state after it can be compacted on the leader and on a quorum. Other writes wait while
/// space is being reclaimed, and are then rejected (docs/internals/disk-space.md).
/// </summary>
internal sealed class SpaceAdmission(
    GroupServices services,
    RaftCore core,
    GroupSpace space,
    AppendedWrites appended,
    Applier applier
)
{
    // Without knowledge of a state machine's commands, any short one may be a deletion.
    private const int OpaqueDeletionBytesMax = 256;

    // A longer pause between two attempts starts a new wait.
    private static readonly TimeSpan WaitGap = TimeSpan.FromSeconds(2);

    private (Instant Since, Instant Last) _unfit = (Instant.Never, Instant.DistantPast);

    // The growth of the commands that are admitted, but not appended yet.
    private long _batchBytes;

    /// <summary>Admits commands up to the first that must wait or is rejected, and returns their number.</summary>
    internal int CountAdmitted(ReadOnlySpan<PendingWrite> writes, Instant now, out RejectedException? rejection)
    {
        (int count, rejection, _batchBytes) = (0, null, 0);
        while (count < writes.Length && TryAdmit(writes[count], now, out rejection))
        {
            count++;
        }

        return count;
    }

    /// <summary>Checks a command before it is executed or, if the group replicates commands, appended.</summary>
    /// <param name="write">The write.</param>
    /// <param name="now">The current time.</param>
    /// <param name="rejection">The rejection, or null if the write is admitted or must wait.</param>
    internal bool TryAdmit(PendingWrite write, Instant now, out RejectedException? rejection)
    {
        rejection = null;
        if (write.Form != WriteForm.Command || write.IsEnded)
        {
            return true;
        }

        ref readonly DiskBudget budget = ref space.Budget;
        if (applier.OnDisk?.SpaceFor(write.Command) is > 0 and long bytes && bytes > budget.FreeBytes)
        {
            var whole = new SpaceNeed(bytes, 0, 0);
            SpaceReport own = space.Demand(whole, now) with { AvailableBytes = budget.FreeBytes };
            rejection = WaitOrReject(core.Id, own, whole, write.Command, now);
            return false;
        }

        if (budget.ReplicatesEffects || !services.Disk.CanMeasure)
        {
            return true;
        }

        bool isOpaque = budget.StateBytes == 0;
        long growth = applier.OnDisk?.GrowthOf(write.Command) ?? write.Command.Length;
        long ahead = isOpaque ? 0 : appended.Bytes + _batchBytes;

        // Commands that overwrite pages pass the size limit, but take space in the log, when staged and in the journal.
        long written = !isOpaque && applier.OnDisk is { KnowsGrowth: true } ? 3L * write.Command.Length : 0;
        var need = new SpaceNeed(written, growth == 0 ? 0 : budget.SnapshotBytes + ahead + growth, 0);
        if (!TryAdmit(need, space.Report(now), write.Command, isBehindOthers: ahead > 0, now, out rejection))
        {
            return false;
        }

        _batchBytes += growth;
        space.Quorum.Spend(2L * write.Command.Length);
        return true;
    }

    /// <summary>Returns a command that deletes history if an execution exceeds a size limit; otherwise null.</summary>
    internal byte[]? FindTrim(ExecutionJob job)
    {
        long growth = job.Execution.GrowthBytes;
        if (growth == 0 || space.Admitted.Last == job.Id || !services.Disk.CanMeasure)
        {
            return null;
        }

        long size = space.Budget.SnapshotBytes + space.Admitted.GrowthBytes + growth;
        long excess = size - Math.Min(space.Limit.StateBytesMax, space.Quorum.FindExceededLimit(size) ?? size);
        return excess > 0 ? applier.OnDisk?.CreateTrim(Math.Min(excess, growth)) : null;
    }

    /// <summary>Reserves space for the effects of an execution.</summary>
    /// <param name="job">The execution.</param>
    /// <param name="now">The current time.</param>
    /// <param name="rejection">The rejection, or null if the effects are admitted or must wait.</param>
    internal bool TryAdmit(ExecutionJob job, Instant now, out RejectedException? rejection)
    {
        rejection = null;
        AdmittedEffects admitted = space.Admitted;
        if (admitted.Last == job.Id)
        {
            return true;
        }

        // The effects go to the log and to the state, and the next snapshot grows with the state.
        ref readonly DiskBudget budget = ref space.Budget;
        Execution execution = job.Execution;
        long growth = execution.GrowthBytes;
        var need = new SpaceNeed(
            job.EffectsBytesMax + Math.Max(job.EffectsBytesMax, execution.HeldBytes) + growth,
            growth == 0 ? 0 : budget.SnapshotBytes + admitted.GrowthBytes + growth,
            Math.Max(0, execution.OverwrittenBytes - budget.SegmentBytes)
        );
        SpaceReport own = space.Report(now);
        if (execution.ReplacesState)
        {
            // The old state is freed, and so is the executor's copy of the new one.
            bool grows = job.EffectsBytesMax > budget.SnapshotBytes + budget.Margin;
            need = new SpaceNeed(need.Bytes, grows ? job.EffectsBytesMax : 0, DiskBudget.Unlimited);
            own = own with { StateBytesMax = space.Limit.Estimate(budget, budget.BorrowedBytes + job.EffectsBytesMax) };
        }

        need = Planted.ReservationIgnoresWrite ? default : need;

        // Admitted effects may already be on the disk, and are then counted twice until they are applied.
        if (!TryAdmit(need, own, job.Command, isBehindOthers: admitted.Bytes > 0, now, out rejection))
        {
            return false;
        }

        space.Admit(job.Id, need.Bytes, growth);
        space.Quorum.Spend(need.Bytes);
        return true;
    }

    private bool TryAdmit(
        in SpaceNeed need,
        in SpaceReport own,
        ReadOnlyMemory<byte> command,
        bool isBehindOthers,
        Instant now,
        out RejectedException? rejection
    )
    {
        rejection = null;
        bool isLarge = need.Bytes > space.Budget.SegmentBytes / 8;
        (NodeId Node, SpaceReport Report)? shortage = services.Disk.CanMeasure
            ? space.Quorum.FindShortage(need, isLarge, space.Admitted.Bytes, now)
            : null;
        shortage = own.Fits(need) ? shortage : (core.Id, own);
        if (shortage is not var (node, report) || IsPermittedDeletion(need, report, command))
        {
            if (_unfit.Since != Instant.Never)
            {
                _unfit = (Instant.Never, Instant.DistantPast);
                space.EndDemand(now);
            }

            return true;
        }

        bool expectsSpace = node == core.Id ? space.Demand(need, now).ExpectsSpace : report.ExpectsSpace;
        rejection = WaitOrReject(
            node,
            report with
            {
                ExpectsSpace = expectsSpace || isBehindOthers,
            },
            need,
            command,
            now
        );
        return false;
    }

    private bool IsPermittedDeletion(in SpaceNeed need, in SpaceReport report, ReadOnlyMemory<byte> command) =>
        need.Bytes <= Math.Max(report.AvailableFor(need), space.Budget.DeletionBytes)
        && (
            applier.HasRoomFor(command, isDiskFull: true)
            || (!report.IsFull && command.Length <= OpaqueDeletionBytesMax && IsOpaque(command))
        );

    private bool IsOpaque(ReadOnlyMemory<byte> command) =>
        space.Budget is { StateBytes: 0, ReplicatesEffects: false } && applier.IsDeletion(command) is null;

    private RejectedException? WaitOrReject(
        NodeId node,
        in SpaceReport report,
        in SpaceNeed need,
        ReadOnlyMemory<byte> command,
        Instant now
    )
    {
        _unfit = (now < _unfit.Last + WaitGap ? _unfit.Since : now, now);

        // A write that can't fit even after a snapshot must not keep the later ones waiting for that snapshot.
        bool isTooLarge = need.StateBytes > report.StateBytesMax;
        TimeSpan waitMax =
            isTooLarge || need.Bytes > space.Budget.NodeDisk.TotalBytes - (2 * space.Budget.StateBytes)
                ? GroupSpace.ShortWait
            : node == core.Id ? space.WaitMax
            : GroupSpace.SnapshotWait;
        if (space.Admitted.Bytes > 0 || (report.ExpectsSpace && now < _unfit.Since + waitMax))
        {
            space.CheckSoon(now);
            return null;
        }

        string disk = node == core.Id ? "the leader's disk" : $"the disk of {node}, which a quorum needs,";

        // A group's limit is what the other databases leave, which says little about the disk. The message may go to a
        // tenant, so it must not name those databases.
        string database = space.DatabaseName ?? "default";
        string reason =
            isTooLarge && services.Disk.Ledger.HasNamedGroups
                ? $"database {database} would grow to {DiskUsage.Format(need.StateBytes)}, and {disk} is full. All "
                    + "databases and their snapshots share that disk; graft doctor names the largest. Delete data, or "
                    + "add disk space."
            : isTooLarge
                ? $"the data would grow to {DiskUsage.Format(need.StateBytes)}, and {disk} is full at "
                    + $"{DiskUsage.Format(report.StateBytesMax)}. The disk must also hold snapshots of the data. "
                    + "Delete data, or add disk space."
            : report.IsFull ? $"{disk} is full. Delete data, or add disk space."
            : $"it needs {DiskUsage.Format(need.Bytes)} of disk space, and {disk} has only "
                + $"{DiskUsage.Format(report.AvailableFor(need))} available. Free disk space, or make the changes in "
                + "smaller portions. Deleting data also needs space.";

        // A built-in state machine also has a size of zero while it is empty, but its user can't change its code.
        if (isTooLarge && IsOpaque(command) && applier.OnDisk is not { KnowsGrowth: true })
        {
            reason +=
                $" Commands of up to {OpaqueDeletionBytesMax} bytes are still accepted. To accept longer "
                + "deletions, implement IDeletionClassifier in the state machine.";
        }

        string usage = node == core.Id ? space.ExplainUsage() : report.Usage;
        string message = $"The command had no effect, because {reason}{usage}";
        return new RejectedException(RejectReason.DiskFull, services.Names?.In(message) ?? message)
        {
            // A smaller state needs a smaller snapshot, which leaves that much more space available.
            ExcessBytes = Math.Max(
                0,
                Math.Max(need.StateBytes - report.StateBytesMax, need.Bytes - report.AvailableBytes)
            ),
        };
    }
}
