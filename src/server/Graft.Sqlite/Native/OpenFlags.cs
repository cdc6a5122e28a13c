namespace Graft.Sqlite;

/// <summary>Flags of <c>sqlite3_open_v2</c>.</summary>
[Flags]
internal enum OpenFlags
{
    None = 0,
    ReadOnly = 0x1,
    ReadWrite = 0x2,
    Create = 0x4,

    /// <summary>
    /// Disables SQLite's mutex. Graft's design ensures that only one thread uses a connection at a time.
    /// </summary>
    NoMutex = 0x8000,
}
