namespace Graft.Sqlite;

/// <summary>A cached prepared statement, for an SQL text that contains only that statement.</summary>
/// <param name="Sql">The SQL text.</param>
/// <param name="Statement">The prepared statement.</param>
/// <param name="Traits">The traits that the authorizer saw when the statement was prepared.</param>
/// <param name="Cost">The cost of preparing the statement, including the triggers that it fires.</param>
/// <param name="Grant">The conditions under which the statement was authorized.</param>
/// <param name="Writes">The writes for <see cref="UncheckedWrites"/>; null if they weren't collected.</param>
internal sealed record CachedStatement(
    byte[] Sql,
    SqliteStatement Statement,
    StatementTraits Traits,
    SqlCost Cost,
    StatementGrant Grant = default,
    UncheckedWrites.Write[]? Writes = null
);
