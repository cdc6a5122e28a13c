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
    /// The application may be down or the cluster is full, and this node can run the command without the application.
    /// The client must reply with an <see cref="ExecConsent"/> in one byte. Another outcome follows.
    /// </summary>
    Offered = 5,
}
