using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Decides when the groups of a node reclaim disk space, and which snapshots may use the free space
/// (docs/internals/disk-space.md). Thread-safe.
/// </summary>
/// <remarks>The groups share the disk and the log's segments, so all of them reclaim when one needs space.</remarks>
/// <param name="log">The node's log.</param>
/// <param name="measure">Measures the disk of the log and the snapshots; null if that is impossible.</param>
/// <param name="deadlines">The node's timer.</param>
/// <param name="lane">The queue for the timer's measurements.</param>
/// <param name="wakeGroups">Starts a turn of every group.</param>
internal sealed class DiskGovernor(
    WriteAheadLog log,
    Func<DiskCapacity>? measure,
    DeadlineQueue deadlines,
    BackgroundIoQueue lane,
    Action wakeGroups
) : IDeadline
{
    internal static readonly TimeSpan MeasurementAgeUnderPressure = TimeSpan.FromMilliseconds(2);

    private const long RetainedLogBytesMax = 4L << 30;

    // This many groups stay below SharedLogBytesMax by their own snapshots, unless their states are large.
    private const int FewGroups = 16;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MeasurementAgeMax = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();

    // The number of groups that report each pressure.
    private readonly int[] _reports = new int[(int)DiskPressure.Urgent + 1];
    private volatile DiskPressure _pressure;
    private long _measureAt = long.MinValue;
    private long _freeBytes = long.MaxValue;
    private long _totalBytes = long.MaxValue;
    private long _freeAtWake;
    private long _leasedBytes;
    private int _leases;
    private volatile bool _isChecking;

    internal WriteAheadLog Log => log;

    /// <summary>Other work for the periodic check of the disk.</summary>
    internal Action? Checking { private get; init; }

    internal required DiskWatch Watch { get; init; }

    internal DiskLedger Ledger { get; } = new();

    internal Func<DiskCapacity>? MeasureNow => measure;

    internal bool CanMeasure => measure is not null;

    /// <summary>What uses the disk; null if the disk can't be measured.</summary>
    internal DiskUsage? Usage
    {
        get
        {
            DiskCapacity disk = Measure(deadlines.Now);
            if (disk == DiskCapacity.Unknown || Ledger.ListGroups() is not [_, ..] groups)
            {
                return null;
            }

            (string Name, long Bytes)[] own =
            [
                ("data", groups.Sum(static group => group.StateBytes)),
                ("journal", groups.Sum(static group => group.JournalBytes)),
                ("snapshots", groups.Sum(static group => group.SnapshotBytes)),
                ("log", log.DiskBytes),
                ("temporary files", Ledger.TemporaryBytes),
                ("backups", Ledger.BackupBytes),
            ];
            long other = disk.TotalBytes - disk.FreeBytes - own.Sum(static holder => holder.Bytes);
            GroupUsage largest = groups.MaxBy(static group => group.StateBytes + group.SnapshotBytes);
            return new DiskUsage(disk.FreeBytes, largest.GrowthBytes, [.. own, ("other files", Math.Max(0, other))])
            {
                IsLow = largest.GrowthBytes < largest.StateBytes / 10,
                HistoryAdvice = largest.HistoryAdvice,
                LargestGroup = largest.Group,
            };
        }
    }

    /// <summary>The highest pressure that any group reports.</summary>
    internal DiskPressure Pressure => _pressure;

    /// <summary>Whether the log may keep entries that only the archive needs.</summary>
    /// <remarks>One oversized request also causes urgent pressure, and a small log wouldn't make it fit.</remarks>
    internal bool MayRetainLog =>
        log.DiskBytes <= RetainedLogBytesMax
        && (_pressure != DiskPressure.Urgent || log.DiskBytes <= Volatile.Read(ref _freeBytes) / 4);

    /// <summary>The size of the log above which many groups must keep to their <see cref="LogShare"/>.</summary>
    internal long SharedLogBytesMax { get; set; } = RetainedLogBytesMax / 2;

    /// <summary>How much log a group may keep on each side of its snapshot; null while the log is short.</summary>
    internal long? LogShare =>
        Ledger is { HasNamedGroups: true, GroupCount: > FewGroups and int groups } && log.DiskBytes > SharedLogBytesMax
            ? SharedLogBytesMax / 4 / groups
            : null;

    /// <summary>Whether any group is taking a snapshot to free space.</summary>
    internal bool HasLeases => Volatile.Read(ref _leases) > 0;

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    /// <summary>Sets the timer. Idle groups have no turns, and wouldn't notice that the disk is filling up.</summary>
    internal void ScheduleCheck()
    {
        if (measure is not null)
        {
            deadlines.Set(this, deadlines.Now + CheckInterval);
        }
    }

    // The timer doesn't wait for the check, which blocks if the disk hangs.
    void IDeadline.OnDeadline()
    {
        Watch.CheckReads();
        if (Watch.DelayAt(TimeSpan.Zero, deadlines.Now) > CheckInterval / 2)
        {
            wakeGroups();
        }

        if (!_isChecking)
        {
            _isChecking = true;
            lane.Post(Check);
        }

        ScheduleCheck();
    }

    /// <summary>Returns a recent measurement of the disk.</summary>
    internal DiskCapacity Measure(Instant now)
    {
        long due = Volatile.Read(ref _measureAt);
        if (measure is not null && now.Ticks >= due)
        {
            TimeSpan age = _pressure == DiskPressure.None ? MeasurementAgeMax : MeasurementAgeUnderPressure;
            if (Interlocked.CompareExchange(ref _measureAt, (now + age).Ticks, due) == due)
            {
                DiskCapacity disk = measure();
                Volatile.Write(ref _totalBytes, disk.TotalBytes);
                Volatile.Write(ref _freeBytes, disk.FreeBytes);
            }
        }

        return new DiskCapacity(Volatile.Read(ref _freeBytes), Volatile.Read(ref _totalBytes));
    }

    /// <summary>Discards the last measurement, because the free space has changed considerably.</summary>
    internal void Invalidate() => Volatile.Write(ref _measureAt, long.MinValue);

    /// <summary>Records a change of one group's pressure.</summary>
    internal void Report(DiskPressure before, DiskPressure after)
    {
        bool hasRisen;
        lock (_gate)
        {
            _reports[(int)before]--;
            _reports[(int)after]++;
            hasRisen = after > _pressure;
            _pressure =
                _reports[(int)DiskPressure.Urgent] > 0 ? DiskPressure.Urgent
                : _reports[(int)DiskPressure.Low] > 0 ? DiskPressure.Low
                : DiskPressure.None;
        }

        if (hasRisen)
        {
            wakeGroups();
        }
    }

    /// <summary>Reserves space for a snapshot, unless other groups' snapshots need that space.</summary>
    internal bool TryLease(long bytes, long freeBytes)
    {
        lock (_gate)
        {
            if (_leasedBytes + bytes > freeBytes)
            {
                return false;
            }

            _leasedBytes += bytes;
            _leases++;
            return true;
        }
    }

    /// <summary>Ends a lease that <see cref="TryLease"/> granted.</summary>
    internal void Release(long bytes)
    {
        lock (_gate)
        {
            _leasedBytes -= bytes;
            _leases--;
        }

        if (LogShare is not null)
        {
            wakeGroups();
        }
    }

    /// <summary>Cancels the oldest backup, outside the caller's turn.</summary>
    internal void RevokeBackup() => lane.Post(Ledger.RevokeOldestBackup);

    private void Check()
    {
        Checking?.Invoke();
        Watch.TestIfIdle();
        long free = Measure(deadlines.Now).FreeBytes;
        if (Math.Abs(free - _freeAtWake) >= log.SegmentBytes || LogShare is not null)
        {
            _freeAtWake = free;
            wakeGroups();
        }

        _isChecking = false;
    }
}
