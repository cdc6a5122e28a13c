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
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MeasurementAgeMax = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MeasurementAgeUnderPressure = TimeSpan.FromMilliseconds(2);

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

    internal WriteAheadLog Log => log;

    /// <summary>The highest pressure that any group reports.</summary>
    internal DiskPressure Pressure => _pressure;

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

    void IDeadline.OnDeadline() => lane.Post(Check);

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
    }

    private void Check()
    {
        long free = Measure(deadlines.Now).FreeBytes;
        if (Math.Abs(free - _freeAtWake) >= log.SegmentBytes)
        {
            _freeAtWake = free;
            wakeGroups();
        }

        ScheduleCheck();
    }
}
