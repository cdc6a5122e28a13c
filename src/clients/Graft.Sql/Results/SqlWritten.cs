using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a write request that was replicated and executed.</summary>
/// <param name="Answer">The results. Check <see cref="SqlAnswer.FirstFailure"/> for errors.</param>
/// <param name="Index">The request's log index. A read at this index or later sees the write.</param>
public sealed record SqlWritten(SqlAnswer Answer, LogIndex Index)
{
    /// <summary>
    /// Gets the warnings about a loaded database file, one per line: the objects that need a missing function,
    /// collation or module, and the indexes that were rebuilt. Null if there are none.
    /// </summary>
    public string? Warning { get; internal init; }
}
