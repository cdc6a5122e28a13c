using Graft.Consensus;

namespace Graft;

/// <summary>
/// Frees the disk space that a group holds, cheapest first: older snapshots, the trailing log, the state machine's
/// journal, the log after the newest snapshot, the versions that readers retain, and backups.
/// </summary>
internal sealed class SpaceReclaimer(
    DiskGovernor governor,
    GroupId group,
    RaftCore core,
    LocalLog log,
    ApplyPipeline apply,
    Snapshotter snapshots,
    IDiskStateMachine? machine
)
{
    /// <summary>The least time between two passes.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(25);

    // Files are deleted in the background, and a state machine's measurement of its disk may be 250 ms old.
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(500);

    // How long readers may keep space that writes need.
    private static readonly TimeSpan ReaderGrace = TimeSpan.FromSeconds(1);

    // How long a backup may keep writes from being accepted.
    private static readonly TimeSpan BackupGrace = TimeSpan.FromSeconds(10);

    // The least time between two snapshots that only measure the state.
    private static readonly TimeSpan SizingPause = TimeSpan.FromSeconds(10);

    // A snapshot or a fold that fails has filled the disk for a moment, so it is retried less often.
    private static readonly TimeSpan RetryMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryMax = TimeSpan.FromSeconds(32);

    private Instant _passAt = Instant.DistantPast;
    private Instant _foldAt = Instant.DistantPast;
    private Instant _snapshotAt = Instant.DistantPast;
    private Instant _settledAt = Instant.DistantPast;
    private Instant _cancelReadersAt = Instant.Never;
    private Instant _revokedAt = Instant.DistantPast;
    private (bool IsWanted, Instant At) _sizing = (false, Instant.DistantPast);
    private TimeSpan _retry = RetryMin;
    private DiskPressure _pressure;
    private long _reclaimableBytes;
    private (long Bytes, EntryId Replaces)? _lease;

    /// <summary>Whether this group is taking a snapshot to free space.</summary>
    internal bool IsTakingSnapshot => _lease is not null;

    /// <summary>Whether a snapshot is among the reasons to expect space.</summary>
    internal bool AwaitsSnapshot { get; private set; }

    /// <summary>Returns whether more free space can be expected shortly.</summary>
    internal bool ExpectsSpace(Instant now) => now < _settledAt;

    /// <summary>Starts whatever the node's pressure calls for. Call in every full turn.</summary>
    /// <param name="budget">The current budget.</param>
    /// <param name="admittedBytes">The space that admitted writes and a running download will still take.</param>
    /// <param name="now">The current time.</param>
    internal void Run(in DiskBudget budget, long admittedBytes, Instant now)
    {
        if (_lease is { } lease && !snapshots.IsBusy)
        {
            bool hasFailed = snapshots.Newest == lease.Replaces;
            (_snapshotAt, _retry) = hasFailed
                ? (now + _retry, _retry < RetryMax ? _retry * 2 : RetryMax)
                : (now, RetryMin);
            EndLease();
        }

        AwaitsSnapshot &= ExpectsSpace(now);
        DiskPressure before = _pressure;
        _pressure = governor.Pressure;
        _cancelReadersAt =
            _pressure == DiskPressure.Urgent ? Instant.Earlier(_cancelReadersAt, now + ReaderGrace) : Instant.Never;
        if (_pressure == DiskPressure.None && log.Failure is null && governor.LogShare is { } share)
        {
            ShortenLog(budget, share, budget.FreeBytes - admittedBytes, now);
        }

        if (_pressure == DiskPressure.None || (now < _passAt && _pressure <= before) || log.Failure is not null)
        {
            return;
        }

        _passAt = now + Interval;
        snapshots.PruneOlder(now);
        bool hasCompacted = TryCompact(now);
        bool isFolding = TryFold(budget, now);
        ConsiderSnapshot(budget, budget.FreeBytes - admittedBytes - (isFolding ? budget.PendingBytes : 0), now);

        // A reader can block the fold indefinitely, and is canceled only under urgent pressure.
        long reclaimable = machine?.ReclaimableBytes ?? 0;
        bool expectsFold = isFolding && (_pressure == DiskPressure.Urgent || reclaimable != _reclaimableBytes);
        _reclaimableBytes = reclaimable;
        if (hasCompacted || expectsFold || snapshots.IsBusy || governor.HasLeases)
        {
            _settledAt = now + SettleTime;
            AwaitsSnapshot |= snapshots.IsInProgress || governor.HasLeases;
        }
    }

    /// <summary>Asks for a snapshot, which is the only way to learn that a state of unknown size has shrunk.</summary>
    internal void RequestSize() => (_sizing.IsWanted, _passAt) = (true, Instant.DistantPast);

    /// <summary>Cancels a backup if nothing else has ended a shortage. Call when a write lacks space.</summary>
    internal void ConsiderBackups(Instant shortSince, Instant now)
    {
        if (
            governor.Ledger.BackupBytes > 0
            && !governor.HasLeases
            && now >= Instant.Later(shortSince, _revokedAt) + BackupGrace
        )
        {
            _revokedAt = now;
            governor.RevokeBackup();
        }
    }

    /// <summary>Lets the next pass run at once.</summary>
    internal void SkipInterval() => _passAt = Instant.DistantPast;

    /// <summary>Returns the space that is reserved for this group's snapshot, if any.</summary>
    internal void EndLease()
    {
        if (_lease is { } lease)
        {
            governor.Release(lease.Bytes);
            _lease = null;
        }
    }

    // One group at a time takes a snapshot, the one with the longest log first.
    private void ShortenLog(in DiskBudget budget, long share, long freeBytes, Instant now)
    {
        TryCompact(now);
        long bytes = budget.BytesSinceSnapshot;
        bool isDue = bytes > Math.Max(share, budget.SnapshotBytes / 2) && !snapshots.IsBusy && now >= _snapshotAt;
        if (governor.Ledger.OfferLog(group, isDue ? bytes : 0) && !governor.HasLeases)
        {
            governor.Ledger.OfferLog(group, 0);
            if (governor.TryLease(budget.SnapshotCost, freeBytes))
            {
                BeginSnapshot(budget);
            }

            // A group that can't take a snapshot must not keep the others waiting.
            _snapshotAt = IsTakingSnapshot ? now : now + RetryMax;
        }
    }

    private bool TryCompact(Instant now)
    {
        LogIndex before = core.Log.Base.Index;
        if (core.NewestSnapshot is { } newest && !apply.IsRestoring && apply.IsOpenedInLog)
        {
            log.AllowCompaction(newest);
            log.Compact(now);
        }

        return core.Log.Base.Index > before;
    }

    private bool TryFold(in DiskBudget budget, Instant now)
    {
        if (machine is not { ReclaimableBytes: > 0 })
        {
            return false;
        }

        if (now >= _foldAt || budget.FreeBytes >= budget.PendingBytes)
        {
            _foldAt = now + RetryMin;
            machine.ReclaimSpace(cancelsReaders: now >= _cancelReadersAt && !Planted.PinsNeverRevoked);
        }

        return true;
    }

    // Each snapshot needs a full segment of newer entries, so a full disk that accepts no writes causes no snapshots.
    private void ConsiderSnapshot(in DiskBudget budget, long freeBytes, Instant now)
    {
        if (_lease is not null || snapshots.IsBusy || budget.WrittenBytes is not null || now < _snapshotAt)
        {
            return;
        }

        bool measuresState = _sizing.IsWanted && now >= _sizing.At && budget.BytesSinceSnapshot > 0;
        if (governor.Log.TryMeasure(group, snapshots.Newest.Index, apply.Capturable) is not { } logBytes)
        {
            SkipInterval();
        }
        else if (
            (measuresState || budget.IsSnapshotWorthwhile(logBytes, _pressure))
            && governor.TryLease(budget.SnapshotCost, freeBytes)
        )
        {
            _sizing = (false, now + SizingPause);
            BeginSnapshot(budget);
        }
    }

    private void BeginSnapshot(in DiskBudget budget)
    {
        _lease = (budget.SnapshotCost, snapshots.Newest);
        snapshots.Begin();
        if (!snapshots.IsInProgress)
        {
            EndLease();
        }
    }
}
