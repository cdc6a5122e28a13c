namespace Graft.Sqlite;

/// <summary>The reason for a <see cref="ChangeStreamException"/>. The values are sent to clients.</summary>
public enum ChangeStreamError
{
    /// <summary>No error.</summary>
    None = 0,

    /// <summary>Row changes are turned off.</summary>
    Disabled = 1,

    /// <summary>The cluster uses statement replication, which has no row changes.</summary>
    StatementReplication = 2,

    /// <summary>The changes after the position are no longer retained.</summary>
    PositionExpired = 3,

    /// <summary>The position isn't part of this database's history.</summary>
    PositionUnknown = 4,

    /// <summary>The user may not read a requested table.</summary>
    Forbidden = 5,

    /// <summary>A requested table doesn't exist, or is a view or a virtual table.</summary>
    NoSuchTable = 6,

    /// <summary>The node has abandoned a copy of the rows.</summary>
    CopyLost = 7,

    /// <summary>The node is already serving its maximum number of copies.</summary>
    TooManyCopies = 8,
}
