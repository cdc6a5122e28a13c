namespace Graft.Run.Supervisor;

/// <summary>
/// The byte ranges that SQLite locks (https://sqlite.org/lockingv3.html and https://sqlite.org/walformat.html).
/// </summary>
internal enum SqliteLock
{
    /// <summary>
    /// The main file's SHARED range. A read lock is SQLite's SHARED lock, which a connection in WAL mode holds until it
    /// closes. A write lock is the EXCLUSIVE lock.
    /// </summary>
    Database,

    /// <summary>The write lock of the WAL index.</summary>
    Writer,

    /// <summary>The checkpoint lock of the WAL index.</summary>
    Checkpoint,

    /// <summary>All read locks of the WAL index.</summary>
    Readers,

    /// <summary>
    /// The byte that every user of the WAL index holds a read lock on. The first user holds a write lock while it
    /// discards the old index.
    /// </summary>
    Connections,
}
