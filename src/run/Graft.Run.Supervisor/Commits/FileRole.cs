namespace Graft.Run.Supervisor;

/// <summary>The files that make up a SQLite database.</summary>
internal enum FileRole : byte
{
    Main,
    Wal,

    /// <summary>The WAL index (the <c>-shm</c> file).</summary>
    Shared,

    /// <summary>The rollback journal.</summary>
    Journal,
}
