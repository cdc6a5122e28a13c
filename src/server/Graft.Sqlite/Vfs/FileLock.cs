namespace Graft.Sqlite;

/// <summary>
/// A connection's lock level on a database file. The values are SQLite's, and each level includes the previous ones.
/// </summary>
internal enum FileLock
{
    None = 0,

    /// <summary>The connection is reading.</summary>
    Shared = 1,

    /// <summary>The connection intends to write. Others may still read.</summary>
    Reserved = 2,

    /// <summary>The connection is waiting for readers to finish. No new readers may start.</summary>
    Pending = 3,

    /// <summary>The connection is writing, with exclusive access.</summary>
    Exclusive = 4,
}
