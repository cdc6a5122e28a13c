namespace Graft.Sqlite;

/// <summary>Detects whether SQLite failed to read from a file on the current thread.</summary>
/// <remarks>
/// SQLite does not always return an error for a failed read. <c>PRAGMA integrity_check</c> reports the failure as a
/// finding, in the same way as corruption (<c>checkList</c> and <c>checkTreePage</c> in btree.c). Errors are counted
/// per thread because all readers share one VFS, and SQLite reads on the thread that runs the statement.
/// </remarks>
internal readonly struct ReadErrorWatch
{
    [ThreadStatic]
    private static long _errors;

    private readonly long _errorsAtStart;

    private ReadErrorWatch(long errors) => _errorsAtStart = errors;

    /// <summary>Whether a read has failed since <see cref="Start"/>.</summary>
    internal bool HasFailed => _errors != _errorsAtStart;

    /// <summary>Starts watching. Use the result only on the calling thread.</summary>
    internal static ReadErrorWatch Start() => new(_errors);

    /// <summary>Records the result code of a read.</summary>
    internal static void Record(int code)
    {
        if (code is not (ResultCode.Ok or ResultCode.InputOutputShortRead))
        {
            _errors++;
        }
    }

    /// <summary>Throws if a read has failed since <see cref="Start"/>.</summary>
    /// <exception cref="SqliteException">A read has failed, so results computed since then may be wrong.</exception>
    internal void ThrowIfFailed()
    {
        if (HasFailed)
        {
            throw new SqliteException(
                ResultCode.InputOutputRead,
                "disk I/O error: a read from the database file failed. Check this node's disk"
            );
        }
    }
}
