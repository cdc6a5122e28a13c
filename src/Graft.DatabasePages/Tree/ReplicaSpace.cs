namespace Graft.DatabasePages;

/// <summary>
/// Tracks the free space on a replica's disk, and waits for space when the disk is full. Thread-safe.
/// </summary>
/// <remarks>
/// The leader rejects new data while there is still space for the entries in its log. If a write fails even so, the
/// replica waits, because space can be freed, whereas a halted replica needs a restart.
/// </remarks>
/// <param name="measure">Returns the free and total bytes of the disk.</param>
/// <param name="time">The clock.</param>
/// <param name="report">Tells the operator that the replica has begun to wait.</param>
internal sealed class ReplicaSpace(Func<(long Free, long Total)> measure, TimeProvider time, Action<string> report)
{
    // On a small disk only a tenth is reserved.
    private const long ReserveBytes = 48 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly object _gate = new();
    private long? _measuredAt;
    private long? _failedAt;
    private long _usableBytes;
    private bool _isCanceled;

    private bool IsWaiting => _failedAt is { } at && time.GetElapsedTime(at) < 4 * Interval;

    /// <summary>
    /// Returns the free and total bytes of a directory's disk, or unlimited space if they are unknown.
    /// </summary>
    internal static (long Free, long Total) Measure(string directory)
    {
        try
        {
            var disk = new DriveInfo(OperatingSystem.IsWindows() ? Path.GetPathRoot(directory)! : directory);
            return (disk.AvailableFreeSpace, disk.TotalSize);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return (long.MaxValue, long.MaxValue);
        }
    }

    /// <summary>Returns whether writing this many more bytes would use the reserve.</summary>
    internal bool IsShortOf(long bytes)
    {
        lock (_gate)
        {
            if (_measuredAt is not { } at || time.GetElapsedTime(at) >= Interval)
            {
                (long free, long total) = measure();
                (_usableBytes, _measuredAt) = (free - Math.Min(ReserveBytes, total / 10), time.GetTimestamp());
            }

            return _usableBytes < bytes || IsWaiting;
        }
    }

    /// <summary>Blocks briefly after a write has found the disk full.</summary>
    /// <returns>Whether to retry the write.</returns>
    internal bool WaitForSpace()
    {
        bool wasWaiting;
        lock (_gate)
        {
            (wasWaiting, _failedAt) = (IsWaiting, time.GetTimestamp());
        }

        if (!wasWaiting)
        {
            report("The disk is full, so this node can't store changes to the application's files. Free disk space.");
        }

        lock (_gate)
        {
            _ = _isCanceled || Monitor.Wait(_gate, Interval);
            return !_isCanceled;
        }
    }

    /// <summary>Ends the current wait and all later ones, because the node is stopping.</summary>
    internal void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            Monitor.PulseAll(_gate);
        }
    }
}
