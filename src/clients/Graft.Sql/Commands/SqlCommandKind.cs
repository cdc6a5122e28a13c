namespace Graft.Sqlite;

/// <summary>The kind of a command. The values are stored on disk.</summary>
internal enum SqlCommandKind : byte
{
    Statements = 1,
    Vacuum = 2,
    LoadBegin = 3,
    LoadPiece = 4,
    LoadEnd = 5,

    /// <summary>Proposes the cluster's initial SQL engine.</summary>
    Agree = 6,

    /// <summary>Changes accounts.</summary>
    Accounts = 7,

    /// <summary>Wraps another command that runs with a restricted account's permissions.</summary>
    As = 8,

    /// <summary>
    /// Announces the engine that a node was started with. Sent if that engine differs from the agreed one, or to
    /// withdraw an earlier offer.
    /// </summary>
    Offer = 9,

    /// <summary>Switches to another engine.</summary>
    Renew = 10,

    /// <summary>Runs a SQL script that was uploaded in chunks.</summary>
    LoadRun = 11,

    /// <summary>
    /// Announces a command that exceeds the maximum entry size and follows in parts (see <see cref="CommandParts"/>).
    /// </summary>
    PartsBegin = 12,

    /// <summary>One part of a multi-part command.</summary>
    Part = 13,

    /// <summary>Applies a completed multi-part command.</summary>
    PartsEnd = 14,

    /// <summary>Sets the cluster's time zone (see <see cref="SqlTimeZone"/>).</summary>
    TimeZone = 15,

    /// <summary>
    /// Commits an interactive transaction. Contains the transaction's calls and digests of their results.
    /// </summary>
    Transaction = 16,

    /// <summary>Sets whether <c>DROP TABLE</c> runs foreign key actions.</summary>
    DropTableCascade = 17,

    /// <summary>Switches the cluster from statement replication to effects replication.</summary>
    Switch = 18,

    /// <summary>Turns row changes on or off, or changes their retention.</summary>
    ChangeRetention = 19,

    /// <summary>Deletes the row changes that have exceeded their retention, or whose disk space is needed.</summary>
    ExpireChanges = 20,

    /// <summary>Changes a webhook, or records the progress of webhooks.</summary>
    Webhooks = 21,

    /// <summary>Changes a <see cref="ClusterSetting"/>.</summary>
    Setting = 22,

    /// <summary>Updates stale statistics, unless <see cref="ClusterSetting.OptimizeInterval"/> is off.</summary>
    Optimize = 23,

    /// <summary>Opens or retires a named database, or changes its size limit (<see cref="DatabaseChange"/>).</summary>
    Database = 24,

    /// <summary>
    /// Wraps another command and identifies the client that sent it (<see cref="CommandSender"/>). This prefix is
    /// removed before the kind is read, so the value is outside the range of the other kinds.
    /// </summary>
    Sender = 64,
}
