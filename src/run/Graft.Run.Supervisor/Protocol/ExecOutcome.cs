namespace Graft.Run.Supervisor;

/// <summary>The outcome of a <c>graft exec</c> command. The values are part of the protocol.</summary>
internal enum ExecOutcome : byte
{
    /// <summary>The command ran and has exited.</summary>
    Ended = 0,

    /// <summary>The application runs on another machine, so the command was not run.</summary>
    Elsewhere = 1,

    /// <summary>The application is not running, or was stopped while the command ran.</summary>
    Failed = 2,

    /// <summary>The client must now send its command. A final outcome follows.</summary>
    Asked = 3,

    /// <summary>The command failed to start. The message gives the reason.</summary>
    NotStarted = 4,

    /// <summary>
    /// The application may be down, and this node can keep it stopped to run the command. The client must reply with
    /// one byte: 1 to accept, or 0 to decline. Another outcome follows.
    /// </summary>
    Offered = 5,
}
