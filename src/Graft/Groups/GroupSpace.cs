using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Decides whether a group's writes proceed, wait or are rejected for lack of disk space, and reports every shortage to
/// the <see cref="DiskGovernor"/> (docs/internals/disk-space.md).
/// </summary>
internal sealed class GroupSpace
{
    // How long a shortage delays writes before they are rejected. Half of the default timeout of a call.
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    // How long reclaiming continues after a rejection, for the client's retry.
    private static readonly TimeSpan DemandTime = TimeSpan.FromSeconds(2);

    // Deleting data doesn't shrink the state, so only the absence of rejections shows that new data fits again.
    private static readonly TimeSpan CapacityTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(500);

    private readonly DiskGovernor _governor;
    private readonly GroupId _group;
    private readonly RaftCore _core;
    private readonly LocalLog _log;
    private readonly ApplyPipeline _apply;
    private readonly Snapshotter _snapshots;
    private readonly LeadershipDeferral _deferral;
    private readonly IDiskStateMachine? _machine;
    private readonly IExecutingStateMachine? _executing;
    private readonly SpaceReclaimer _reclaimer;
    private readonly AdmittedEffects _admitted = new();
    private DiskBudget _budget;
    private DiskPressure _reported;
    private Instant _sizeStateAt = Instant.DistantPast;
    private Instant _shortSince = Instant.Never;
    private (DiskPressure Pressure, Instant Until) _demand = (DiskPressure.None, Instant.DistantPast);

    // Since when executions have lacked space, or Never if the last one was admitted.
    private Instant _unfitSince = Instant.Never;
    private Instant _atCapacityUntil = Instant.DistantPast;
    private long _logBytes;
    private (long Bytes, bool IsStaging) _measuredAfter;

    internal GroupSpace(
        DiskGovernor governor,
        GroupId group,
        RaftCore core,
        LocalLog log,
        ApplyPipeline apply,
        Snapshotter snapshots,
        LeadershipDeferral deferral,
        IDiskStateMachine? machine,
        GroupInbox inbox
    )
    {
        (_governor, _group, _core, _log, _apply, _snapshots) = (governor, group, core, log, apply, snapshots);
        (_deferral, _machine, _executing) = (deferral, machine, machine as IExecutingStateMachine);
        _reclaimer = new SpaceReclaimer(governor, group, core, log, apply, snapshots, machine);
        machine?.ReportShortagesTo(() => inbox.Post(now => RecordDemand(DiskPressure.Low, now)));
    }

    /// <summary>Whether new writes must wait, because space is short and is being reclaimed.</summary>
    internal bool HoldsWrites { get; private set; }

    // The space of effects can be reclaimed only after they have been applied.
    private bool IsApplyingEffects =>
        _admitted.Bytes > 0
        || (_apply.ReplicatesEffects && _apply.Applied < LogIndex.Min(_core.CommitIndex, _core.DurableIndex));

    /// <summary>Returns the time of the next check, unless another event triggers a turn first.</summary>
    internal Instant NextDeadline(Instant now) =>
        _governor.Pressure == DiskPressure.None && !_reclaimer.IsTakingSnapshot && !_deferral.IsAtCapacity
            ? Instant.Never
        : _reported != DiskPressure.None && _reclaimer.ExpectsSpace(now) ? now + SpaceReclaimer.Interval
        : now + IdleInterval;

    /// <summary>Measures the disk, and reclaims space if the node needs any. Call in every turn.</summary>
    internal void Update(Instant now)
    {
        if (_core.Role != Role.Leader)
        {
            ForgetAdmitted();
        }

        FollowApplied();
        Measure(now);
        bool isMachineFull = _apply.IsMachineFull;
        bool isShort = isMachineFull || _budget.IsShort || _log.LacksSpace || _governor.Log.IsShortOfRoom;
        _shortSince = isShort ? Instant.Earlier(_shortSince, now) : Instant.Never;
        _unfitSince = now < _demand.Until ? _unfitSince : Instant.Never;
        Reclaim(now);
        bool mayWait = isShort && now < _shortSince + WaitMax && (IsApplyingEffects || _reclaimer.ExpectsSpace(now));
        HoldsWrites = mayWait && !_log.IsDiskFull;

        // The leader doesn't know a follower's free space, and would fill the space that the snapshot needs.
        _log.Pause(_core.Role == Role.Follower && (mayWait || (isShort && _reclaimer.IsTakingSnapshot)), now);

        // Under effects replication even deletions fill the log, so the space for a snapshot is never given up.
        if (_log.CheckSpace(!HoldsWrites && (isMachineFull || (_apply.ReplicatesEffects && _budget.IsShort))))
        {
            _deferral.CheckNow(now);
        }

        if (_deferral.IsAtCapacity && (now >= _atCapacityUntil || FindGrowthMax(_budget.Margin) >= _budget.Margin))
        {
            _deferral.SetAtCapacity(false, now);
        }
    }

    /// <summary>Starts reclaiming, because a request lacks space.</summary>
    internal void Demand(DiskPressure pressure, Instant now)
    {
        RecordDemand(pressure, now);
        Reclaim(now);
    }

    /// <summary>Reserves space for the effects of an execution, if the log can still be compacted after them.</summary>
    /// <param name="job">The execution.</param>
    /// <param name="now">The current time.</param>
    /// <param name="rejection">The rejection, or null if the effects are admitted or must wait.</param>
    /// <returns>Whether the effects may be appended.</returns>
    internal bool TryAdmit(ExecutionJob job, Instant now, out RejectedException? rejection)
    {
        rejection = null;
        if (_admitted.Last == job.Id)
        {
            return true;
        }

        // The effects go to the log and to the state, and the next snapshot grows with the state.
        Execution execution = job.Execution;
        long growth = execution.GrowthBytes;
        long needed = job.EffectsBytesMax + Math.Max(job.EffectsBytesMax, execution.HeldBytes) + growth;
        long available = _budget.AvailableFor(execution.OverwrittenBytes, execution.ReplacesState) - _admitted.Bytes;
        long growthMax = growth == 0 ? 0 : FindGrowthMax(growth);
        if (
            (needed <= available && growth <= growthMax)
            || (
                needed <= Math.Max(available, _budget.DeletionBytes)
                && _machine!.HasRoomFor(job.Command, isDiskFull: true)
            )
        )
        {
            _admitted.Add(job.Id, needed, growth);
            if (_unfitSince != Instant.Never)
            {
                (_unfitSince, _demand.Until) = (Instant.Never, now);
            }

            return true;
        }

        _unfitSince = Instant.Earlier(_unfitSince, now);
        Demand(growth <= growthMax ? DiskPressure.Urgent : DiskPressure.Low, now);

        // Admitted effects may already be on the disk, and are then counted twice until they are applied.
        if (_admitted.Bytes == 0 && (now >= _unfitSince + WaitMax || !_reclaimer.ExpectsSpace(now)))
        {
            // One oversized write doesn't make the disk full.
            if (growthMax < Math.Min(growth, _budget.Margin / 2))
            {
                _atCapacityUntil = now + CapacityTime;
                _deferral.SetAtCapacity(true, now);
            }

            rejection = new RejectedException(
                RejectReason.DiskFull,
                growth <= growthMax
                    ? $"The command had no effect, because its changes need {needed} bytes of disk space on the "
                        + $"leader, and only {Math.Max(0, available)} bytes are available. Free disk space, or make "
                        + "the changes in smaller portions. Deleting data also needs space."
                    : $"The command had no effect, because it adds {growth} bytes of data, and the leader's disk is "
                        + $"full after {growthMax} more bytes. The disk must hold the data and two snapshots of it. "
                        + "Delete data, or add disk space."
            );
        }

        return false;
    }

    /// <summary>Releases the space of admitted effects. Call when they have been applied or never will be.</summary>
    internal void ForgetAdmitted() => _admitted.Clear();

    /// <summary>Called when the group stops on this node.</summary>
    internal void Close()
    {
        Report(DiskPressure.None);
        _reclaimer.EndLease();
    }

    // Fast or large writes must not outrun measurements that are only periodic.
    private void FollowApplied()
    {
        long bytes = Math.Max(
            _admitted.Settle(_apply.LastExecution),
            Math.Abs(_apply.BytesSinceSnapshot - _measuredAfter.Bytes)
        );
        if (bytes > _governor.Log.SegmentBytes / 8 || _apply.IsStaging != _measuredAfter.IsStaging)
        {
            _measuredAfter = (_apply.BytesSinceSnapshot, _apply.IsStaging);
            _governor.Invalidate();
            _reclaimer.SkipInterval();

            // The effects have added something to reclaim, which is worth another wait.
            _shortSince = _apply.ReplicatesEffects ? Instant.Never : _shortSince;
        }
    }

    private void RecordDemand(DiskPressure pressure, Instant now)
    {
        if (now >= _demand.Until || pressure >= _demand.Pressure)
        {
            _demand = (pressure, now + DemandTime);
        }
    }

    private long FindGrowthMax(long wanted)
    {
        long growthMax = _budget.GrowthMax(0) - _admitted.GrowthBytes;
        if (growthMax < wanted)
        {
            _logBytes = _governor.Log.TryMeasure(_group, LogIndex.Zero, _core.Log.Last.Index) ?? _logBytes;
            growthMax = _budget.GrowthMax(_logBytes + (_executing?.JournalBytes ?? 0)) - _admitted.GrowthBytes;
        }

        return Math.Max(0, growthMax);
    }

    private void Measure(Instant now)
    {
        long stateBytes = _budget.StateBytes;
        if (_apply.ReplicatesEffects || now >= _sizeStateAt)
        {
            (stateBytes, _sizeStateAt) = (_machine?.StateBytes ?? 0, now + SpaceReclaimer.Interval);
        }

        long? written = _snapshots.WrittenBytes;
        if (written is null && _budget.WrittenBytes is not null)
        {
            _governor.Invalidate();
        }

        _budget = new DiskBudget
        {
            NodeDisk = _governor.Measure(now),
            StateDisk = _executing is { } state ? new(state.FreeBytes, state.DiskBytes) : DiskCapacity.Unknown,
            SegmentBytes = _governor.Log.SegmentBytes,
            StateBytes = stateBytes,
            SnapshotCopies = _machine?.SnapshotCopies ?? 1,
            NewestBytes = _snapshots.NewestBytes,
            WrittenBytes = written,
            BytesSinceSnapshot = _apply.BytesSinceSnapshot,
            PendingBytes = _executing?.PendingBytes ?? 0,
            IncomingBytes = _core.Role == Role.Follower ? _log.CountUnstoredBytes() : 0,
        };
    }

    private void Reclaim(Instant now)
    {
        Report(
            _shortSince != Instant.Never ? DiskPressure.Urgent
            : now < _demand.Until ? _demand.Pressure
            : _budget.IsLow ? DiskPressure.Low
            : DiskPressure.None
        );
        _reclaimer.Run(_budget, _admitted.Bytes, now);
    }

    private void Report(DiskPressure pressure)
    {
        if (pressure != _reported)
        {
            _governor.Report(_reported, pressure);
            _reported = pressure;
        }
    }
}
