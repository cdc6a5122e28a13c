namespace Graft.Sqlite;

/// <summary>
/// Detects corruption at rest in the current database file, caused by bit rot or by another program writing to it
/// (docs/internals/statement-replication.md, J6).
/// </summary>
/// <param name="open">Opens the file for reading.</param>
/// <param name="time">The clock.</param>
internal sealed class CorruptionCheck(Func<SqliteConnection> open, TimeProvider time)
{
    // How long a clean check stays valid. Checking a large file takes minutes, during which nothing is applied. A
    // client that could make SQLite report corruption in an intact file could otherwise trigger the check repeatedly.
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(10);

    // Set when a query gets a corruption error. The writer then checks the file on the next call to Find, unless the
    // last clean check is still valid.
    private volatile bool _isSuspect;
    private volatile string? _corruption;
    private long? _verifiedAt;

    // The statements that rebuild the inconsistent indexes found by the last check.
    private string[]? _repair;

    /// <summary>Whether the error reports that the file is corrupt.</summary>
    /// <remarks>
    /// Excludes two errors that have their own codes and that clients can cause: a virtual table index whose shadow
    /// tables are inconsistent, and a schema whose <c>sqlite_sequence</c> is not SQLite's own. Also excludes a schema
    /// that cannot be parsed (<see cref="IsNotUnderstood"/>).
    /// </remarks>
    internal static bool IsCorruption(SqliteException failed) =>
        failed.Code is not (ResultCode.CorruptVirtualTable or ResultCode.CorruptSequence)
        && ResultCode.Primary(failed.Code) is ResultCode.Corrupt or ResultCode.NotADatabase
        && !IsNotUnderstood(failed);

    /// <summary>Whether the error means that this SQLite version cannot parse the file's schema.</summary>
    internal static bool IsNotUnderstood(SqliteException exception) =>
        exception.Message.StartsWith("malformed database schema", StringComparison.Ordinal);

    /// <summary>Resets the state when a different file becomes current.</summary>
    internal void Forget() => (_corruption, _isSuspect, _repair, _verifiedAt) = (null, false, null, null);

    /// <summary>
    /// Whether the last check found no corruption, but indexes that are or may be inconsistent with their tables.
    /// </summary>
    internal bool HasBadIndexes { get; private set; }

    /// <summary>Whether the last check could not finish because of a local error, such as a lack of memory.</summary>
    internal bool IsInconclusive { get; private set; }

    /// <summary>
    /// Takes the statements that rebuild the inconsistent indexes; null if there are none. Thread-safe. They must go
    /// through the log: an index rebuilt on only one node would return different rows there.
    /// </summary>
    internal string[]? TakeRepair() => Interlocked.Exchange(ref _repair, null);

    /// <summary>Reports an error that may indicate file corruption. Thread-safe.</summary>
    internal void Suspect(SqliteException failed) => _isSuspect |= IsCorruption(failed);

    /// <summary>Checks the whole file.</summary>
    /// <remarks>
    /// A corruption error alone doesn't justify discarding the file, because a bug in SQLite would look the same and
    /// occur on every node. Neither does an index that is inconsistent with its table, which all nodes may have loaded.
    /// </remarks>
    /// <param name="rules">The active rule set, if an entry's result depends on the check.</param>
    /// <returns>A description of the corruption; null if none was found.</returns>
    internal string? Check(SqlRules? rules = null)
    {
        string? found;
        string? whyIncomplete = null;
        string[] repair = [];
        IsInconclusive = false;
        try
        {
            (List<string> faults, whyIncomplete) = ReadFaults(rules);
            found = faults.Find(static fault => !IndexRepair.IsOfIndex(fault));
            repair = [.. IndexRepair.StatementsFor(faults)];
        }
        catch (SqliteException exception)
        {
            // A file that stays unreadable has to be replaced, like a corrupt one.
            found = IsCorruption(exception) || exception.Code == ResultCode.InputOutputRead ? exception.Message : null;
            IsInconclusive = found is null && ErrorClass.IsNodeLocal(exception.Code);
        }

        _corruption = found?.ReplaceLineEndings(" ");
        HasBadIndexes = found is null && (repair.Length > 0 || whyIncomplete is not null);
        Volatile.Write(ref _repair, found is null && repair.Length > 0 ? repair : null);
        _verifiedAt = found is null && !IsInconclusive ? time.GetTimestamp() : null;
        return _corruption;
    }

    /// <summary>
    /// Returns the known corruption, if any. Checks the file first if an error has suggested corruption, unless a check
    /// within <see cref="RecheckInterval"/> found none.
    /// </summary>
    internal string? Find()
    {
        if (_isSuspect)
        {
            _isSuspect = false;
            if (_verifiedAt is not { } verifiedAt || time.GetElapsedTime(verifiedAt) > RecheckInterval)
            {
                Check();
            }
        }

        return _corruption;
    }

    // Retries once, so that a transient I/O error is not mistaken for a property of the file.
    private CheckResult ReadFaults(SqlRules? rules)
    {
        try
        {
            return ReadFaultsOnce(rules);
        }
        catch (SqliteException failed) when (ErrorClass.IsNodeLocal(failed.Code))
        {
            return ReadFaultsOnce(rules);
        }
    }

    private CheckResult ReadFaultsOnce(SqlRules? rules)
    {
        using SqliteConnection connection = open();
        return IntegrityCheck.Faults(connection, rules: rules);
    }
}
