namespace Graft.Sqlite;

/// <summary>Why a database wasn't created or dropped.</summary>
internal enum DatabaseError
{
    /// <summary>The name is malformed, or a drop names the default database.</summary>
    InvalidName,

    /// <summary>The size limit leaves no space for data.</summary>
    InvalidSize,
    Exists,
    NotFound,
    LimitReached,

    /// <summary>This cluster can't have named databases, or not yet.</summary>
    Unsupported,

    /// <summary>A copy was refused, or has failed and left no database.</summary>
    CopyFailed,

    /// <summary>The operation timed out, and may still take effect.</summary>
    Unfinished,
}
