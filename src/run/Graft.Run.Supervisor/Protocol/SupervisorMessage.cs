namespace Graft.Run.Supervisor;

/// <summary>
/// The kinds of message from the supervisor to the node. Their bodies are described in docs/internals/supervisor.md.
/// </summary>
internal enum SupervisorMessage : byte
{
    /// <summary>A node with replicated directories refuses a supervisor that doesn't set the flag.</summary>
    Hello = 1,
    Pages = 2,
    Dropped = 3,
    Ended = 4,
    Log = 5,
    Found = 7,
    Database = 8,
    Hint = 9,
    Audit = 10,
    Foreign = 11,
    Failed = 12,
    Started = 13,
    Barrier = 14,
    Pong = 15,

    // The following kinds are sent only with --files.
    Reply = 16,
    Stage = 17,
    Synced = 18,
}

/// <summary>What waits for a barrier. The values are the flags of <see cref="SupervisorMessage.Barrier"/>.</summary>
internal enum BarrierKind : ushort
{
    /// <summary>The exit code of a <c>graft exec</c> command.</summary>
    Command = 0,

    /// <summary>Throttled writers, for which the outcome is irrelevant.</summary>
    Writers = 1,

    /// <summary>A sync.</summary>
    Sync = 2,

    /// <summary>A deletion under the supervisor of release 0.6.0, which the node lets continue at once.</summary>
    Hints = 3,
}

/// <summary>The kinds of message from the node to the supervisor.</summary>
internal enum NodeMessage : byte
{
    /// <summary>Its flag means that the node needs no hints about deletions. Release 0.6.0 doesn't set it.</summary>
    Lease = 1,
    Decision = 2,
    Majority = 3,
    Signal = 4,
    Stop = 5,
    Execute = 6,

    /// <summary>Only a node of release 0.6.0 sends this kind, because it can switch during a run.</summary>
    Rules = 8,
    PartHandled = 9,
    Ping = 10,
    Settle = 11,
    Pause = 12,
    Resume = 13,
    TakeWritten = 14,

    /// <summary>Asks for <see cref="QuietReport"/>s. Sent only to a supervisor that has announced them.</summary>
    WatchQuiet = 15,
}

/// <summary>The kinds of notice that the supervisor reports about the application or the local machine.</summary>
internal enum Finding : byte
{
    /// <summary>A process outside the run has a database file open for writing.</summary>
    OutsideWriter = 1,

    /// <summary>
    /// The application has opened a SQLite database that isn't replicated. Only a supervisor of release 0.6.0 sends
    /// this kind, because it accepts commits to such a database.
    /// </summary>
    OtherDatabase = 2,

    /// <summary>The application writes other files in this directory, which are not replicated.</summary>
    OtherFolder = 3,

    /// <summary>
    /// Interception is limited, for example because the application can't be traced. The text is a complete message.
    /// </summary>
    Limitation = 4,

    /// <summary>
    /// The application has just failed to use a database that can't be replicated. The text is a complete message.
    /// Sent for every such failure.
    /// </summary>
    Refusal = 5,
}

/// <summary>The severity of a line for the node's log.</summary>
internal enum LogLevel : byte
{
    Information = 0,
    Warning = 1,
    Error = 2,
    Debug = 3,
}
