using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a write request that was replicated and executed.</summary>
/// <param name="Answer">The results. Check <see cref="SqlAnswer.FirstFailure"/> for errors.</param>
/// <param name="Index">The request's log index. A read at this index or later sees the write.</param>
public sealed record SqlWritten(SqlAnswer Answer, LogIndex Index);
