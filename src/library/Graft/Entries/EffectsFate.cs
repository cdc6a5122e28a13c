namespace Graft;

/// <summary>What the rules of effects replication decided about an entry.</summary>
internal enum EffectsFate : byte
{
    /// <summary>The entry is a staged part, or the rules don't concern the entry.</summary>
    None,

    /// <summary>The effects were applied.</summary>
    Applied,

    /// <summary>
    /// The effects were dropped, because the session table refused the write or the log marks the entry as skipped.
    /// The outcome is final, and the same as for a plain command.
    /// </summary>
    Dropped,

    /// <summary>
    /// The entry had no effect and consumed no sequence number, so the command may be executed again.
    /// </summary>
    Void,
}
