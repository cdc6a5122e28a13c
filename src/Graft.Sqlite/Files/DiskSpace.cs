// Waits for the real disk on the real clock. This affects no result, and simulations have their own disks.
#pragma warning disable RS0030

namespace Graft.Sqlite;

/// <summary>Tracks the free space on a database's disk, and waits for space when the disk is full.</summary>
/// <remarks>
/// A full disk is not treated as a failure: space can be freed, whereas a halted database would have to be restarted on
/// every node. So new commands are rejected while there is still space for those already in the log. If other processes
/// use that space too, SQLite's write blocks until there is more (docs/internals/sqlite.md, J5).
/// </remarks>
/// <param name="free">Returns the number of free bytes; see <see cref="FreeOn"/>.</param>
/// <param name="databaseBytes">Returns the size of the database file.</param>
/// <param name="diskBytes">
/// The size of the disk. On a small disk only a tenth is reserved, because the log's own reserve may have taken the
/// rest.
/// </param>
internal sealed class DiskSpace(Func<long> free, Func<long> databaseBytes, long diskBytes = long.MaxValue)
{
    /// <summary>
    /// The bytes reserved for commands already in the log: the WAL at its usual size, plus the database's growth in a
    /// checkpoint.
    /// </summary>
    private readonly long _reserve = Math.Min(48L << 20, diskBytes / 10);

    /// <summary>
    /// The reserve while the database has free pages. New rows reuse those pages, so only the WAL needs disk space.
    /// </summary>
    private long WalReserve => _reserve / 3;

    // A file system may need a few blocks for a directory entry and its metadata.
    private const long FileBytes = 1 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly object _gate = new();
    private bool _isCanceled;
    private long _checkedAt = -(long)Interval.TotalMilliseconds;
    private volatile bool _isShort;
    private volatile bool _isTight;
    private long _reusable;
    private long _recentFreeBytes = long.MaxValue;

    /// <summary>
    /// Whether free space is below the reserve. Thread-safe. Queries the operating system at most four times per
    /// second.
    /// </summary>
    internal bool IsShort
    {
        get
        {
            Refresh();
            return _isShort;
        }
    }

    /// <summary>The number of free bytes, at most a quarter of a second old. Thread-safe.</summary>
    internal long RecentFreeBytes
    {
        get
        {
            Refresh();
            return Volatile.Read(ref _recentFreeBytes);
        }
    }

    /// <summary>The size of the disk; <see cref="long.MaxValue"/> if unknown.</summary>
    internal long DiskBytes { get; } = diskBytes;

    /// <summary>Called on any thread when work is refused or waits for lack of space.</summary>
    internal Action? OnShortage { get; set; }

    /// <summary>The number of copies of the live pages that a <c>VACUUM</c> writes.</summary>
    internal int VacuumCopies { get; set; } = 2;

    /// <summary>
    /// Whether a <c>VACUUM</c> might run out of disk space. Only then are the database's free pages worth counting.
    /// Updated by <see cref="Refresh"/>.
    /// </summary>
    internal bool IsTight => _isTight;

    /// <summary>The current number of free bytes. Thread-safe.</summary>
    internal long FreeBytes => free();

    /// <summary>Whether there is too little space to create a file. Thread-safe.</summary>
    internal bool IsUsedUp => free() < FileBytes;

    /// <summary>Queries the operating system, unless the cached values are recent. Thread-safe.</summary>
    internal void Refresh()
    {
        long now = Environment.TickCount64;
        long checkedAt = Volatile.Read(ref _checkedAt);
        if (
            now - checkedAt >= Interval.TotalMilliseconds
            && Interlocked.CompareExchange(ref _checkedAt, now, checkedAt) == checkedAt
        )
        {
            long bytes = free();
            Volatile.Write(ref _recentFreeBytes, bytes);
            _isShort = bytes < _reserve && (bytes < WalReserve || Volatile.Read(ref _reusable) < _reserve);
            _isTight = bytes < _reserve + (VacuumCopies * databaseBytes());
        }
    }

    /// <summary>Whether this many bytes can be written without using the reserve. Thread-safe.</summary>
    internal bool HasSpaceFor(long bytes)
    {
        bool hasSpace = free() - _reserve >= bytes;
        if (!hasSpace)
        {
            OnShortage?.Invoke();
        }

        return hasSpace;
    }

    /// <summary>
    /// Whether there is enough space for a <c>VACUUM</c>, which writes the database's live pages
    /// <see cref="VacuumCopies"/> times. Thread-safe.
    /// </summary>
    internal bool HasSpaceToVacuum() =>
        !_isTight || free() >= VacuumCopies * Math.Max(0, databaseBytes() - Volatile.Read(ref _reusable));

    /// <summary>Records how many bytes inside the database are free for new rows.</summary>
    internal void SetReusable(long bytes) => Volatile.Write(ref _reusable, bytes);

    /// <summary>Returns the size of the disk that holds a directory, or that will hold it once it is created.</summary>
    internal static long SizeOf(string directory)
    {
        while (!Directory.Exists(directory) && Path.GetDirectoryName(directory) is { Length: > 0 } parent)
        {
            directory = parent;
        }

        try
        {
            return new DriveInfo(OperatingSystem.IsWindows() ? Path.GetPathRoot(directory)! : directory).TotalSize;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return long.MaxValue;
        }
    }

    /// <summary>
    /// Returns a function that reads the free space on a directory's disk. If the free space can't be read, the disk is
    /// assumed not to be full, and a failing write reveals a wrong assumption.
    /// </summary>
    internal static Func<long> FreeOn(string directory)
    {
        var disk = new DriveInfo(OperatingSystem.IsWindows() ? Path.GetPathRoot(directory)! : directory);
        return () =>
        {
            try
            {
                return disk.AvailableFreeSpace;
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                return long.MaxValue;
            }
        };
    }

    /// <summary>Waits briefly for space to be freed.</summary>
    /// <returns>Whether to retry; false once waiting has been canceled.</returns>
    internal bool Await()
    {
        OnShortage?.Invoke();
        lock (_gate)
        {
            if (!_isCanceled)
            {
                Monitor.Wait(_gate, Interval);
            }

            return !_isCanceled;
        }
    }

    /// <summary>Cancels the current wait and all future ones. Thread-safe.</summary>
    internal void CancelWaits()
    {
        lock (_gate)
        {
            _isCanceled = true;
            Monitor.Pulse(_gate);
        }
    }
}
