namespace Graft.Sqlite;

/// <summary>
/// What follows a commit on its connection, which determines how the commit treats temporary objects. The values appear
/// in the log.
/// </summary>
internal enum ConnectionFuture
{
    /// <summary>Unknown statements may follow. The rows of large tables are discarded if that is safe.</summary>
    Continues = 0,

    /// <summary>More of a script follows. A commit that can't return all temporary rows is refused.</summary>
    NeedsTemporary = 1,

    /// <summary>The connection ends, and abandons its temporary objects.</summary>
    Ends = 2,

    /// <summary>
    /// The connection ends, but the application may not know that. The rules for requests without a connection apply.
    /// </summary>
    OneShot = 3,
}
