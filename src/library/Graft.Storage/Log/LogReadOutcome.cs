namespace Graft.Storage;

/// <summary>The result of a log read.</summary>
public enum LogReadOutcome
{
    /// <summary>The buffer contains all requested entries, or as many as fit.</summary>
    Read,

    /// <summary>
    /// The first requested entry is not in the log: it was compacted or truncated, or has not been written yet.
    /// </summary>
    NotInLog,

    /// <summary>
    /// The next entry is unreadable or corrupt; the preceding entries are in the buffer. A Graft node then fails, and
    /// must be restarted so that recovery can determine which entries were lost.
    /// </summary>
    Damaged,
}
