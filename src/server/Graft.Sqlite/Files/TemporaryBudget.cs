namespace Graft.Sqlite;

/// <summary>
/// Limits the disk space for the temporary files of queries, which SQLite uses to sort and to materialize subqueries
/// that are referenced twice. Thread-safe.
/// </summary>
/// <remarks>
/// The files are on the database's disk. Without a limit, one query could fill the disk and block all writes.
/// </remarks>
/// <param name="bytesMax">The limit for all queries combined. One principal's queries may use at most half.</param>
/// <param name="space">The disk's free space; null if it is not monitored.</param>
/// <param name="total">Counts the files of all databases that share the limit; null if there is only one.</param>
internal sealed class TemporaryBudget(long bytesMax, DiskSpace? space, TemporaryShare? total = null)
{
    // Free space is checked each time usage crosses a multiple of 1 << CheckShift bytes.
    private const int CheckShift = 20;

    [ThreadStatic]
    private static TemporaryShare? _current;

    private readonly TemporaryShare _total = total ?? new();
    private volatile bool _isShort;

    /// <summary>The share of the principal whose query is running on this thread.</summary>
    internal static TemporaryShare? Current
    {
        get => _current;
        set => _current = value;
    }

    /// <summary>Whether the files belong to the write that is being executed, and may use a snapshot's space.</summary>
    internal bool IsForWrite { get; init; }

    /// <summary>Reserves space for a growing file.</summary>
    /// <returns>False if there is not enough space.</returns>
    internal bool TryTake(long bytes) => TryTake(bytes, _current);

    /// <summary>Reserves space for a given share instead of the current thread's.</summary>
    /// <param name="bytes">The number of bytes.</param>
    /// <param name="share">The share to charge; null for none.</param>
    /// <returns>False if there is not enough space.</returns>
    internal bool TryTake(long bytes, TemporaryShare? share)
    {
        long used = _total.Add(bytes);
        space?.Ledger.AddTemporary(bytes);
        long own = share?.Add(bytes) ?? 0;
        if (_isShort || used >> CheckShift != (used - bytes) >> CheckShift)
        {
            _isShort = space?.HasSpaceFor(Math.Max(bytes, 1L << CheckShift), yieldsToWrites: !IsForWrite) == false;
        }

        if (used <= bytesMax && own <= bytesMax / 2 && !_isShort)
        {
            return true;
        }

        Release(bytes, share);
        return false;
    }

    /// <summary>Releases the space of a deleted file.</summary>
    internal void Release(long bytes) => Release(bytes, _current);

    /// <summary>Releases space that was reserved with <see cref="TryTake(long, TemporaryShare?)"/>.</summary>
    internal void Release(long bytes, TemporaryShare? share)
    {
        _total.Add(-bytes);
        space?.Ledger.AddTemporary(-bytes);
        share?.Add(-bytes);
    }
}
