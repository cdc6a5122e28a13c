namespace Graft.Server;

/// <summary>
/// Whether a node's copy of the accounts can be used for authentication (docs/internals/security.md, section 8). In
/// every state except <see cref="Current"/>, clients that depend on the accounts receive a retryable error.
/// </summary>
internal enum AccountState
{
    /// <summary>The node has caught up with the cluster, or has an intact database and no leader to ask.</summary>
    Current,

    /// <summary>The node has no data and waits for a cluster.</summary>
    NoCluster,

    /// <summary>The database is not open yet, or could not be opened.</summary>
    Opening,

    /// <summary>
    /// The database was created empty (on a new or wiped node, or to replace a discarded database) and has not caught
    /// up since.
    /// </summary>
    Rebuilding,

    /// <summary>The node is a witness and has no database.</summary>
    Witness,

    /// <summary>The state machine no longer applies entries.</summary>
    Halted,

    /// <summary>The node was removed from the cluster and no longer receives entries.</summary>
    Removed,

    /// <summary>A snapshot is being downloaded or installed.</summary>
    Restoring,

    /// <summary>The node is applying the entries that it missed during a restart, halt or restore.</summary>
    CatchingUp,
}
