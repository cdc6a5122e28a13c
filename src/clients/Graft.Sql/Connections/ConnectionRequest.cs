namespace Graft.Sqlite;

/// <summary>A request that <see cref="ConnectionMemory"/> has prepared.</summary>
/// <param name="Statements">The client's statements.</param>
/// <param name="Sent">The statements to send.</param>
/// <param name="State">The state to send.</param>
/// <param name="IsInTransaction">Whether the statements run in an interactive transaction.</param>
internal readonly record struct ConnectionRequest(
    IReadOnlyList<ConnectionStatement> Statements,
    SqlStatement[] Sent,
    ConnectionState State,
    bool IsInTransaction
);
