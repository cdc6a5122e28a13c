namespace Graft.Sqlite;

/// <summary>A query in the form that a read connection runs.</summary>
/// <param name="Asker">The principal, which is used to share read connections fairly.</param>
/// <param name="User">The account whose permissions apply, or null if the query may read everything.</param>
/// <param name="Head">The query's limits.</param>
/// <param name="Items">
/// The statements, encoded for <see cref="SqlItemReader"/>. Local queries are encoded too, because SQLite needs UTF-8
/// in any case.
/// </param>
internal sealed record ReaderQuery(QueryPrincipal Asker, string? User, SqlQueryHead Head, ReadOnlyMemory<byte> Items);
