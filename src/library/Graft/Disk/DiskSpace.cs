using Graft.Storage;

namespace Graft;

/// <summary>
/// A state machine's access to the space of its disk. All thresholds come from <see cref="DiskBudget"/>. Thread-safe.
/// </summary>
/// <remarks>
/// A full disk is not treated as a failure: space can be freed, whereas a halted state machine needs a restart. So new
/// commands are rejected while there is still space for those already in the log. If other processes use that space
/// too, the state machine waits until there is more.
/// </remarks>
/// <param name="measure">Measures the disk.</param>
/// <param name="time">The clock.</param>
/// <param name="account">The link to the node's governor; null if no node drives the state machine directly.</param>
internal sealed class DiskSpace(Func<DiskCapacity> measure, TimeProvider time, DiskAccount? account)
{
    // A file system may need a few blocks for a directory entry and its metadata.
    private const long FileBytes = 1 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly object _gate = new();
    private bool _isCanceled;
    private volatile Measurement? _last;
    private long _waitsUntil = long.MinValue;
    private long _reusableBytes;

    /// <summary>The node's temporary files and backups.</summary>
    internal DiskLedger Ledger { get; } = account?.Ledger ?? new DiskLedger();

    /// <summary>Called when a write has found the disk full, and begins to wait.</summary>
    internal Action? OnWaiting { get; init; }

    /// <summary>A measurement that is at most 250 ms old, or as old as the governor's under pressure.</summary>
    internal DiskCapacity Recent => Last.Disk;

    private Measurement Last
    {
        get
        {
            long now = time.GetTimestamp();
            TimeSpan ageMax = IsUnderPressure ? DiskGovernor.MeasurementAgeUnderPressure : Interval;
            Measurement? last = _last;
            if (last is null || time.GetElapsedTime(last.At, now) >= ageMax)
            {
                _last = last = new Measurement(measure(), now);
            }

            return last;
        }
    }

    /// <summary>Whether the node is reclaiming space.</summary>
    internal bool IsUnderPressure => account is { IsUnderPressure: true };

    /// <summary>The current number of free bytes.</summary>
    internal long FreeBytes => measure().FreeBytes;

    /// <summary>The unused space inside the state's files. Only kept up to date while <see cref="IsTight"/>.</summary>
    internal long ReusableBytes
    {
        get => Volatile.Read(ref _reusableBytes);
        set => Volatile.Write(ref _reusableBytes, value);
    }

    /// <summary>Whether only the space for the commands that are already in the log is left.</summary>
    internal bool IsShort => IsShortOf(0);

    /// <summary>Whether there is too little space to create a file.</summary>
    internal bool IsUsedUp => FreeBytes < FileBytes;

    /// <summary>Whether a write has waited for space within the last second.</summary>
    internal bool IsWaiting =>
        Volatile.Read(ref _waitsUntil) is > long.MinValue and var end && time.GetTimestamp() < end;

    /// <summary>Returns whether the disk would be short after writing this many more bytes.</summary>
    internal bool IsShortOf(long bytes)
    {
        DiskCapacity disk = Recent;
        return disk.FreeBytes - bytes < DiskBudget.ApplyReserve(disk, ReusableBytes);
    }

    /// <summary>Returns whether <see cref="ReusableBytes"/> can affect any decision for a state of this size.</summary>
    internal bool IsTight(Func<long> stateBytes)
    {
        Measurement last = Last;
        return last.IsTight ??= DiskBudget.IsTight(last.Disk, stateBytes());
    }

    /// <summary>Returns whether this many bytes can be written, and otherwise makes the node reclaim space.</summary>
    /// <param name="bytes">The number of bytes.</param>
    /// <param name="yieldsToWrites">Whether the space for the next snapshot must also stay free.</param>
    internal bool HasSpaceFor(long bytes, bool yieldsToWrites = false)
    {
        DiskCapacity disk = measure();
        long kept = yieldsToWrites
            ? DiskBudget.KeptFromReaders(disk, account?.SnapshotCost ?? 0, Ledger.TemporaryBytes)
            : DiskBudget.ApplyReserve(disk);
        bool hasSpace = disk.FreeBytes - kept >= bytes;
        if (!hasSpace)
        {
            account?.ReportShortage();
        }

        return hasSpace;
    }

    /// <summary>Waits while the node reclaims space for a large file. The file may still not fit afterward.</summary>
    internal Task ReclaimAsync(long bytes, CancellationToken cancellation) =>
        account?.ReclaimAsync(bytes).WaitAsync(cancellation) ?? Task.CompletedTask;

    /// <summary>Reserves space for a backup's copy of the state. Returns null if the copy doesn't fit.</summary>
    internal async ValueTask<BackupLease?> LeaseAsync(long bytes, CancellationToken cancellation)
    {
        await ReclaimAsync(bytes, cancellation);
        BackupLease lease = Ledger.Lease(bytes, cancellation);

        // The copies of the other backups may not have been written yet.
        if (HasSpaceFor(Ledger.BackupBytes))
        {
            return lease;
        }

        lease.Dispose();
        return null;
    }

    /// <summary>Returns a sentence, with a leading space, that names what uses the disk; empty if unknown.</summary>
    internal string ExplainUsage() => account?.ExplainUsage() ?? "";

    /// <summary>Blocks briefly after a write has found the disk full.</summary>
    /// <returns>Whether to retry; false once waiting has been canceled.</returns>
    internal bool Await()
    {
        bool wasWaiting = IsWaiting;
        Volatile.Write(ref _waitsUntil, time.GetTimestamp() + time.TimestampFrequency);
        account?.ReportShortage();
        if (!wasWaiting)
        {
            OnWaiting?.Invoke();
        }

        lock (_gate)
        {
            _ = _isCanceled || Monitor.Wait(_gate, Interval);
            return !_isCanceled;
        }
    }

    /// <summary>Cancels the current waits and all future ones.</summary>
    internal void CancelWaits()
    {
        lock (_gate)
        {
            _isCanceled = true;
            Monitor.PulseAll(_gate);
        }
    }

    private sealed record Measurement(DiskCapacity Disk, long At)
    {
        internal bool? IsTight { get; set; }
    }
}
