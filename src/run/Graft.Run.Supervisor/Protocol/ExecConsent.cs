namespace Graft.Run.Supervisor;

/// <summary>The client's reply to <see cref="ExecOutcome.Offered"/>. The values are part of the protocol.</summary>
[Flags]
internal enum ExecConsent
{
    None = 0,

    /// <summary>An application that keeps failing may stay stopped while the command runs.</summary>
    Repair = 1,

    /// <summary>A running application may be stopped if the cluster lacks the disk space for its changes.</summary>
    StopIfFull = 2,
}
