namespace Graft.Sqlite;

/// <summary>How a <see cref="SqlConnection"/> runs the statements of one request.</summary>
[Flags]
internal enum ExecutionOptions
{
    None = 0,

    /// <summary>Outside a transaction, an error rolls back all of the statements.</summary>
    Atomic = 1,

    /// <summary>
    /// Inside a transaction, an error rolls back all of the statements, and the transaction continues.
    /// </summary>
    AtomicInTransaction = 2,

    /// <summary>The response may have any size, and arrives in chunks.</summary>
    Streamed = 4,

    /// <summary>The statements follow <c>BEGIN IMMEDIATE</c>, so even temporary writes wait for the lock.</summary>
    Immediate = 8,

    /// <summary>Outside a transaction, a query that turns out to write fails, and isn't repeated as a write.</summary>
    ReadOnly = 16,
}
