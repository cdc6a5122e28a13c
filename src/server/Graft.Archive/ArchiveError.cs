namespace Graft.Archive;

/// <summary>The categories of archive failure that callers need to distinguish.</summary>
internal enum ArchiveError
{
    /// <summary>An uncategorized failure. The operation's outcome is unknown.</summary>
    Failed,

    /// <summary>The storage is unreachable, or the directory or bucket doesn't exist.</summary>
    Away,

    /// <summary>The request timed out, or the storage is throttling requests.</summary>
    Slow,

    /// <summary>The storage is full.</summary>
    Full,

    /// <summary>The credentials are missing, wrong or expired, or lack the required permission.</summary>
    Refused,

    /// <summary>The storage is reachable but has no object with this name.</summary>
    NotFound,

    /// <summary>An object is corrupt or truncated, or the content doesn't match the object's name.</summary>
    Damaged,

    /// <summary>
    /// An object is encrypted with an unavailable key, or is unencrypted although a key is configured.
    /// </summary>
    WrongKey,

    /// <summary>The object was written by a newer version of Graft.</summary>
    Newer,

    /// <summary>Reads of this object keep failing, although the storage serves other objects.</summary>
    Unreadable,
}
