namespace Graft.Sqlite;

/// <summary>SQLite's flags for locking the WAL index in shared memory. The values are SQLite's.</summary>
[Flags]
internal enum MemoryLockFlags
{
    None = 0,
    Unlock = 1,
    Lock = 2,
    Shared = 4,
    Exclusive = 8,
}
