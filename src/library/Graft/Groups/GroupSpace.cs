using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Tracks the disk space that a group has on this node, and reports every shortage to the <see cref="DiskGovernor"/>
/// (docs/internals/disk-space.md).
/// </summary>
internal sealed class GroupSpace
{
    /// <summary>How long a shortage delays writes before they are rejected. Half of a call's default timeout.</summary>
    internal static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(5);

    /// <summary>The same limit while a snapshot is being written to end the shortage.</summary>
    internal static readonly TimeSpan SnapshotWait = TimeSpan.FromSeconds(30);

    // How long reclaiming continues after a rejection, for the client's retry.
    private static readonly TimeSpan DemandTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(500);

    private readonly DiskGovernor _governor;
    private readonly GroupId _group;
    private readonly Func<GroupId, string?>? _findDatabase;
    private readonly RaftCore _core;
    private readonly LocalLog _log;
    private readonly ApplyPipeline _apply;
    private readonly Snapshotter _snapshots;
    private readonly LeadershipDeferral _deferral;
    private readonly IDiskStateMachine? _machine;
    private readonly IExecutingStateMachine? _executing;
    private readonly SpaceReclaimer _reclaimer;
    private readonly GroupInbox _inbox;
    private readonly PromisedSpace _promised;

    // The backups, uploads and downloads that wait for space.
    private readonly List<(long Bytes, Instant Since, TaskCompletionSource Done)> _waiters = [];
    private DiskBudget _budget;
    private long _unappliedBytes;
    private DiskPressure _reported;
    private Instant _sizeStateAt = Instant.DistantPast;
    private Instant _shortSince = Instant.Never;
    private Instant _checkAt = Instant.DistantPast;
    private (DiskPressure Pressure, Instant Until) _demand = (DiskPressure.None, Instant.DistantPast);
    private (long Bytes, bool IsStaging) _measuredAfter;

    internal GroupSpace(WritePath path)
    {
        (_governor, _group, _core, _log) = (path.Services.Disk, path.Settings.Group, path.Core, path.Log);
        _findDatabase = path.Services.FindDatabase;
        (_apply, _snapshots, _deferral) = (path.Apply, path.Snapshots, path.Deferral);
        (_machine, _executing) = (path.Applier.OnDisk, path.Applier.OnDisk as IExecutingStateMachine);
        _reclaimer = new SpaceReclaimer(_governor, _group, _core, _log, _apply, _snapshots, _machine);
        (_inbox, _promised) = (path.Inbox, new PromisedSpace(_governor.Ledger));
        Limit = new GrowthLimit(_governor, _group, _core, _machine);
        Quorum = new QuorumSpace(_group, _core, path.Services.Peers, _inbox);
        _machine?.AttachDisk(
            new DiskAccount(
                _governor,
                _group,
                () => _inbox.Post(now => RecordDemand(DiskPressure.Low, now)),
                bytes => AddWaiter(bytes).Task,
                () => Limit.StateBytesMax
            )
        );
    }

    internal ref readonly DiskBudget Budget => ref _budget;

    internal AdmittedEffects Admitted { get; } = new();

    internal GrowthLimit Limit { get; }

    /// <summary>The name of the group's database, or null if the group has none.</summary>
    internal string? DatabaseName => _findDatabase?.Invoke(_group);

    internal QuorumSpace Quorum { get; }

    /// <summary>Whether new writes must wait, because space is short and is being reclaimed.</summary>
    internal bool HoldsWrites { get; private set; }

    /// <summary>How long the current shortage may delay writes.</summary>
    internal TimeSpan WaitMax => _reclaimer.AwaitsSnapshot || _budget.IsInstalling ? SnapshotWait : ShortWait;

    /// <summary>
    /// Whether routine turns must call <see cref="Update"/> too, because writes may fill the disk between two full
    /// turns, or the state machine needs current figures.
    /// </summary>
    internal bool NeedsEveryTurn =>
        _machine is not null || DiskBudget.IsTight(_budget.NodeDisk, Math.Max(_budget.StateBytes, _budget.NewestBytes));

    // The space of effects can be reclaimed only after they have been applied.
    private bool IsApplyingEffects =>
        Admitted.Bytes > 0
        || (_apply.ReplicatesEffects && _apply.Applied < LogIndex.Min(_core.CommitIndex, _core.DurableIndex));

    /// <summary>Returns the time of the next check, unless another event triggers a turn first.</summary>
    internal Instant NextDeadline(Instant now) =>
        now < _checkAt ? _checkAt
        : _governor.Pressure == DiskPressure.None && !_reclaimer.IsTakingSnapshot && !Limit.IsNear ? Instant.Never
        : _reported != DiskPressure.None && _reclaimer.ExpectsSpace(now) ? now + SpaceReclaimer.Interval
        : now + IdleInterval;

    /// <summary>Waits while space is reclaimed for the snapshot that the leader offers. Thread-safe.</summary>
    internal async Task ReclaimForDownloadAsync(CancellationToken cancellation)
    {
        if (_governor.CanMeasure)
        {
            // The budget already includes the download. WaitAsync would leave the node's scheduling context.
            TaskCompletionSource done = AddWaiter(0);
            using (cancellation.Register(() => done.TrySetCanceled(cancellation)))
            {
                await done.Task;
            }
        }
    }

    /// <summary>Schedules a turn for a write that waits for space.</summary>
    internal void CheckSoon(Instant now) => _checkAt = now + SpaceReclaimer.Interval;

    /// <summary>Measures the disk, and reclaims space if the node needs any. Call in every full turn.</summary>
    internal void Update(Instant now)
    {
        if (_core.Role != Role.Leader)
        {
            ForgetAdmitted();
        }

        FollowApplied();
        Measure(now);
        bool isMachineFull = _apply.IsMachineFull;
        bool isOut = isMachineFull || _log.LacksSpace || _governor.Log.IsShortOfRoom;
        bool isShort = isOut || _budget.IsShort;
        _shortSince = isShort ? Instant.Earlier(_shortSince, now) : Instant.Never;
        Reclaim(now);
        ServeWaiters(now);
        bool expectsSpace = IsApplyingEffects || _budget.IsInstalling || _reclaimer.ExpectsSpace(now);
        bool mayWait = isShort && now < _shortSince + WaitMax && expectsSpace;
        HoldsWrites = mayWait && !_log.IsDiskFull;

        // The leader waits only for a quorum's space, and would fill the space that this node's snapshot needs.
        bool awaitsSpace = (mayWait || _reclaimer.IsTakingSnapshot) && (isOut || _budget.IsExhausted);
        _log.Pause(_core.Role == Role.Follower && (awaitsSpace || MustApplyFirst()), now);

        // Under effects replication even deletions fill the log, so the space for a snapshot is never given up.
        if (_log.CheckSpace(!HoldsWrites && (isMachineFull || (_apply.ReplicatesEffects && _budget.IsShort))))
        {
            _deferral.CheckNow(now);
        }

        PublishLimit(now);
    }

    /// <summary>Returns the space that is left after the admitted writes.</summary>
    internal SpaceReport Report(Instant now) =>
        new(
            _budget.AvailableBytes - Admitted.Bytes - _promised.AdmittedByOthers,
            _budget.LendableBytes,
            Limit.StateBytesMax,
            IsFull: false,
            _reclaimer.ExpectsSpace(now) || _promised.AdmittedByOthers > 0
        );

    /// <summary>Reserves space for an execution's effects until they are applied.</summary>
    internal void Admit(ExecutionId id, long bytes, long growthBytes)
    {
        Admitted.Add(id, bytes, growthBytes);
        PublishPromised();
    }

    /// <summary>Responds to a leader that has a write to admit, and starts reclaiming if that doesn't fit.</summary>
    internal SpaceReport ReportToLeader(in SpaceNeed need, Instant now)
    {
        Update(now);
        SpaceReport report = Report(now) with { IsFull = _log.IsDiskFull };
        return _core.LogKind == LogKind.HeadersOnly ? SpaceReport.Unlimited
            : report.Fits(need) ? report
            : report with
            {
                ExpectsSpace =
                    Demand(need, now).ExpectsSpace || ((IsApplyingEffects || _budget.IsInstalling) && !report.IsFull),
                Usage = ExplainUsage(),
            };
    }

    /// <summary>Starts reclaiming, because a write doesn't fit.</summary>
    internal SpaceReport Demand(in SpaceNeed need, Instant now)
    {
        bool isTooLarge = need.StateBytes > Limit.StateBytesMax;
        if (isTooLarge && _budget.StateBytes == 0)
        {
            _reclaimer.RequestSize();
        }

        Demand(isTooLarge ? DiskPressure.Low : DiskPressure.Urgent, now);
        Limit.Invalidate();
        SpaceReport report = Report(now);
        if (isTooLarge && !report.ExpectsSpace && Admitted.Bytes == 0)
        {
            Limit.OnRefused(_budget, now);
            PublishLimit(now);
        }

        return report;
    }

    /// <summary>Starts reclaiming, because a write lacks an unknown amount of space.</summary>
    internal void Demand(DiskPressure pressure, Instant now)
    {
        RecordDemand(pressure, now);
        Reclaim(now);
        if (_shortSince != Instant.Never)
        {
            _reclaimer.ConsiderBackups(_shortSince, now);
        }
    }

    /// <summary>Stops reclaiming for a write that has been admitted after all.</summary>
    internal void EndDemand(Instant now) => _demand.Until = now;

    /// <inheritdoc cref="DiskSpace.ExplainUsage"/>
    internal string ExplainUsage() => _governor.Usage?.Explain(_group) ?? "";

    /// <summary>Releases the space of admitted effects. Call when they have been applied or never will be.</summary>
    internal void ForgetAdmitted()
    {
        Admitted.Clear();
        PublishPromised();
    }

    /// <summary>Called when the group stops on this node.</summary>
    internal void Close()
    {
        ReportPressure(DiskPressure.None);
        _reclaimer.EndLease();
        _promised.Close();
        _governor.Ledger.Record(_group, null);
        _waiters.ForEach(static waiter => waiter.Done.TrySetResult());
    }

    // A follower that catches up stores entries faster than it applies them. Only applied entries can be compacted, and
    // they may enlarge both the state and its snapshot.
    private bool MustApplyFirst()
    {
        bool isRestoring = _budget.RestoreBytes is not null;
        bool isApplying = _apply.Halted is null && !_apply.IsRestoring && _apply.Applied < _core.CommitIndex;
        long stateBytes = Math.Max(_budget.StateBytes, _budget.NewestBytes);
        if (!(isRestoring || isApplying) || !DiskBudget.IsTight(_budget.NodeDisk, stateBytes))
        {
            return false;
        }

        _unappliedBytes = _governor.Log.TryMeasure(_group, _apply.Applied, _core.CommitIndex) ?? _unappliedBytes;
        return (isRestoring || _unappliedBytes > 0) && !_budget.CanLend(2 * _unappliedBytes);
    }

    private void PublishPromised() => _promised.Set(Admitted.Bytes, _budget.ExpectedBytes);

    private void PublishLimit(Instant now) =>
        _deferral.SetAtCapacity(
            Limit.IsReached,
            othersMayHaveSpace: Limit.IsReached && !Quorum.AreAllBelow(_budget.SnapshotBytes + (2 * _budget.Margin)),
            now
        );

    private TaskCompletionSource AddWaiter(long bytes)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _inbox.Post(now => _waiters.Add((bytes, now, done)), () => done.TrySetResult());
        return done;
    }

    private void ServeWaiters(Instant now)
    {
        for (int i = _waiters.Count - 1; i >= 0; i--)
        {
            (long bytes, Instant since, TaskCompletionSource done) = _waiters[i];
            if (!_budget.CanLend(bytes))
            {
                RecordDemand(DiskPressure.Urgent, now);
                Reclaim(now);
                if (_reclaimer.ExpectsSpace(now) && now < since + WaitMax)
                {
                    continue;
                }
            }

            _waiters.RemoveAt(i);
            done.TrySetResult();
        }
    }

    // Fast or large writes must not outrun measurements that are only periodic.
    private void FollowApplied()
    {
        long bytes = Math.Max(
            Admitted.Settle(_apply.LastExecution),
            Math.Abs(_apply.BytesSinceSnapshot - _measuredAfter.Bytes)
        );
        if (bytes > _governor.Log.SegmentBytes / 8 || _apply.IsStaging != _measuredAfter.IsStaging)
        {
            _measuredAfter = (_apply.BytesSinceSnapshot, _apply.IsStaging);
            _sizeStateAt = Instant.DistantPast;
            _governor.Invalidate();
            _reclaimer.SkipInterval();
            Limit.Invalidate();

            // The effects have added something to reclaim, which is worth another wait.
            _shortSince = _apply.ReplicatesEffects ? Instant.Never : _shortSince;
        }
    }

    private void RecordDemand(DiskPressure pressure, Instant now)
    {
        if ((now >= _demand.Until || pressure >= _demand.Pressure) && !Planted.NoReclaimAfterRefusal)
        {
            _demand = (pressure, now + DemandTime);
        }
    }

    private void Measure(Instant now)
    {
        (long stateBytes, long pendingBytes) = (_budget.StateBytes, _budget.PendingBytes);
        if (_apply.ReplicatesEffects || now >= _sizeStateAt)
        {
            (stateBytes, pendingBytes) = (_machine?.StateBytes ?? 0, _machine?.PendingBytes ?? 0);
            _sizeStateAt = now + SpaceReclaimer.Interval;
        }

        long? written = _snapshots.WrittenBytes;
        if ((written is null && _budget.WrittenBytes is not null) || _budget.IsInstalling)
        {
            _governor.Invalidate();
            Limit.Invalidate();
        }

        _budget = new DiskBudget
        {
            NodeDisk = _governor.Measure(now),
            StateDisk = _executing is { } state ? new(state.FreeBytes, state.DiskBytes) : DiskCapacity.Unknown,
            SegmentBytes = _governor.Log.SegmentBytes,
            StateBytes = stateBytes,
            IsInMemory = _machine is null,
            ReplicatesEffects = _apply.ReplicatesEffects,
            SnapshotCopies = _machine?.SnapshotCopies ?? 1,
            NewestBytes = _snapshots.NewestBytes,
            WrittenBytes = written,
            BytesSinceSnapshot = _apply.BytesSinceSnapshot,
            PendingBytes = pendingBytes,
            DownloadBytes = _core.SnapshotBytesMissing,
            RestoreBytes = _apply.RestoreBytesLeft,
            IncomingBytes = _core.Role == Role.Follower ? _log.CountUnstoredBytes() : 0,
            BorrowedBytes = _governor.Ledger.TemporaryBytes + _governor.Ledger.BackupBytes,
            OthersBytes = _promised.ExpectedByOthers,
        };
        PublishPromised();
        bool isInFlux = written is not null || _apply.IsStaging || _apply.IsRestoring || _core.IsReceivingSnapshot;
        Limit.Update(_budget, _snapshots.OlderBytes, isInFlux, now);
    }

    private void Reclaim(Instant now)
    {
        ReportPressure(
            _shortSince != Instant.Never ? DiskPressure.Urgent
            : now < _demand.Until ? _demand.Pressure
            : _budget.IsLow || Limit.IsNear ? DiskPressure.Low
            : DiskPressure.None
        );

        // A download that still waits for space may need this node's own snapshot to free the log.
        _reclaimer.Run(_budget, Admitted.Bytes + (_waiters.Count > 0 ? 0 : _budget.DownloadBytes ?? 0), now);
    }

    private void ReportPressure(DiskPressure pressure)
    {
        if (pressure != _reported)
        {
            _governor.Report(_reported, pressure);
            _reported = pressure;
        }
    }
}
