namespace Graft;

/// <summary>The session table's verdict on a command that is about to be applied.</summary>
internal enum SessionVerdict
{
    /// <summary>The command is new and must be applied.</summary>
    Apply,

    /// <summary>The command was applied before. Return the cached response.</summary>
    Answered,

    /// <summary>
    /// The sequence number is below the session's floor: the response was acknowledged by the client, or evicted.
    /// </summary>
    Forgotten,

    /// <summary>The sequence number was fenced.</summary>
    Fenced,

    /// <summary>
    /// The session is unknown (expired, closed, evicted or never opened), or a single write was not accepted.
    /// </summary>
    Expired,

    /// <summary>The command was applied, but the response was too large to cache.</summary>
    TooLarge,
}
