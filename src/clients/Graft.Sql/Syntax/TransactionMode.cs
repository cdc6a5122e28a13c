namespace Graft.Sqlite;

/// <summary>Determines whether a connection's transaction takes the write lock.</summary>
internal enum TransactionMode
{
    /// <summary>Takes the lock at the first write.</summary>
    Deferred,

    /// <summary>Takes the lock when it begins.</summary>
    Immediate,

    /// <summary>Never takes the lock.</summary>
    Concurrent,

    /// <summary>Never takes the lock, and rejects writes. This mode is libSQL's extension to SQLite.</summary>
    ReadOnly,
}
