namespace Graft.Sqlite;

/// <summary>Where a database is in its life cycle.</summary>
internal enum DatabasePhase
{
    Creating,
    Open,
    Dropping,

    /// <summary>The database exists, but has no name, because a recovery from quorum loss lost its creation.</summary>
    Unregistered,

    /// <summary>The database is open, but the restore that created it hasn't finished.</summary>
    Restoring,
}
