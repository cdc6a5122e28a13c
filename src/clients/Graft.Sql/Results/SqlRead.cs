using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a query.</summary>
/// <param name="Answer">The query's results.</param>
/// <param name="Applied">The last log entry known to be included in the snapshot that the query read.</param>
public sealed record SqlRead(SqlAnswer Answer, LogIndex Applied);
