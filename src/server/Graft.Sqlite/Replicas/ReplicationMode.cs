namespace Graft.Sqlite;

/// <summary>Specifies what the Raft log of a SQLite database carries.</summary>
public enum ReplicationMode
{
    /// <summary>
    /// The log carries SQL statements, and every node executes them. Only an old database that awaits its conversion
    /// has this mode, or one whose state machine the application wraps.
    /// </summary>
    Statements,

    /// <summary>
    /// The leader executes each request once, and the log carries the changed bytes of the database's pages.
    /// </summary>
    Effects,
}
